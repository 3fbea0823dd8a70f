/* Reads the invitation of 'phi join'. docs/reference/roles.md#invitations has the format and the order of the search. */
#include <ctype.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_TOKEN = 32768, CHECKSUM_SIZE = 4, DEFAULT_PORT = 7710 };

struct invitation {
    char secret[41], server[41];
    char addresses[4096]; /* HOST or HOST:PORT, with commas */
    bool may_send, may_read;
};

static void refuse_invitation(const char *reason) {
    fprintf(stderr, "cannot use the invitation: %s\n", reason);
    exit(1);
}

static void parse_token(const char *text, struct invitation *invitation) {
    const char *damaged = "its token is cut off or mistyped; run 'phi join' again";
    const char *token = strstr(text, "phi1_");
    unsigned char bytes[MAX_TOKEN], hash[crypto_hash_sha256_BYTES];
    size_t size = 0;
    if (!token || sodium_init() < 0) refuse_invitation(damaged);
    token += strlen("phi1_");
    if (sodium_base642bin(bytes, sizeof bytes, token, strlen(token), " \t\r\n", &size, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) ||
        size < CHECKSUM_SIZE)
        refuse_invitation(damaged);
    size -= CHECKSUM_SIZE;
    crypto_hash_sha256(hash, bytes, size);
    if (memcmp(hash, bytes + size, CHECKSUM_SIZE) != 0) refuse_invitation(damaged);
    bytes[size] = 0;
    int purpose = 0;
    if (sscanf((char *)bytes, "%40s %40s %4095s %n", invitation->secret, invitation->server, invitation->addresses, &purpose) != 3)
        refuse_invitation(damaged);
    invitation->may_send = strchr((char *)bytes + purpose, '/') != NULL;
    invitation->may_read = !invitation->may_send || strstr((char *)bytes + purpose, "\nsubscriber");
}

static bool is_fitting(const struct invitation *invitation, bool is_node) { return is_node ? invitation->may_send : invitation->may_read; }

/* Takes the first token that fits, or else the last one. Returns false if there is no such file, or if it says "none". */
static bool read_invitation(const char *folder, const char *name, bool is_node, struct invitation *invitation) {
    char path[4096], text[MAX_TOKEN] = "";
    if (!folder) return false;
    snprintf(path, sizeof path, "%s%s", folder, name);
    FILE *file = fopen(path, "r");
    if (!file) return false;
    char content[MAX_TOKEN] = "";
    size_t size = 0;
    for (int count = 1, byte; count < MAX_TOKEN && (byte = getc(file)) != EOF; count++)
        if (isgraph(byte) || byte == '\n' || byte == '\r') content[size++] = (char)byte;
    fclose(file);
    /* A line with a further token looks like a comment. */
    for (char *line = strtok(content, "\r\n"); line; line = strtok(NULL, "\r\n"))
        if (line[0] != '#' || strncmp(line, "#alsophi1_", 10) == 0) strcat(text, line);
    if (strcmp(text, "none") == 0) return false;
    char *token = strtok(text, "#");
    do parse_token(token ? token : "", invitation);
    while (!is_fitting(invitation, is_node) && (token = strtok(NULL, "#")));
    return true;
}

/* Finds the first invitation for nodes, or the first one for a subscriber or an operator. */
static bool find_invitation(bool is_node, struct invitation *invitation) {
    const char *named = getenv("PHI_INVITATION"), *configuration = getenv("XDG_CONFIG_HOME");
    if (named && *named) {
        if (strcmp(named, "none") == 0) return false;
        if (strstr(named, "phi1_") && !strchr(named, '/')) parse_token(named, invitation);
        else if (!read_invitation("", named, is_node, invitation)) refuse_invitation("PHI_INVITATION is neither a token nor a file with one");
        if (!is_fitting(invitation, is_node)) refuse_invitation(is_node ? "it is not for nodes" : "it is only for nodes");
        return true;
    }
    const char *places[][2] = {
        {getenv("CREDENTIALS_DIRECTORY"), "/phi-invitation"},
        {configuration, "/phi/invitation"},
        {configuration && *configuration ? NULL : getenv("HOME"), "/.config/phi/invitation"},
        {"/etc", "/phi/invitation"},
    };
    for (size_t at = 0; at < sizeof places / sizeof *places; at++)
        if (read_invitation(places[at][0], places[at][1], is_node, invitation) && is_fitting(invitation, is_node)) return true;
    return false;
}

/* The keys are for the invited detector, and for any other machine. Another detector on this machine needs none. */
static bool is_invited_to(const char *endpoint, struct invitation *invitation) {
    if (strncmp(endpoint, "tcp://", 6) != 0) return false;
    if (!strstr(endpoint, "//127.") && !strstr(endpoint, "//localhost:") && !strstr(endpoint, "//[::1]:")) return true;
    const char *host = endpoint + 6, *colon = strrchr(host, ':');
    if (!colon) return false;
    size_t length = (size_t)(colon - host);
    for (char *address = strtok(invitation->addresses, ","); address; address = strtok(NULL, ",")) {
        if (strncmp(address, host, length) != 0) continue;
        /* A detector has three ports in a row. */
        int offset = atoi(colon + 1) - (address[length] == ':' ? atoi(address + length + 1) : DEFAULT_PORT);
        if (offset >= 0 && offset < 3) return true;
    }
    return false;
}
