#include <curl/curl.h>
#include <stdbool.h>
#include <sys/socket.h>

// Swift cannot call functions with a variable number of arguments.

static inline CURLcode phi_curl_set(CURL *transfer, CURLoption option, long value) {
    return curl_easy_setopt(transfer, option, value);
}
// Also for texts, which curl copies, and for lists, which it does not.
static inline CURLcode phi_curl_set_pointer(CURL *transfer, CURLoption option, const void *value) {
    return curl_easy_setopt(transfer, option, value);
}
static inline CURLcode phi_curl_set_write(CURL *transfer, curl_write_callback callback, void *context) {
    curl_easy_setopt(transfer, CURLOPT_WRITEDATA, context);
    return curl_easy_setopt(transfer, CURLOPT_WRITEFUNCTION, callback);
}
static inline CURLcode phi_curl_set_read(CURL *transfer, curl_read_callback callback, void *context) {
    curl_easy_setopt(transfer, CURLOPT_READDATA, context);
    return curl_easy_setopt(transfer, CURLOPT_READFUNCTION, callback);
}
// In SMTP, each line of the server counts as a header.
static inline CURLcode phi_curl_set_header(CURL *transfer, curl_write_callback callback, void *context) {
    curl_easy_setopt(transfer, CURLOPT_HEADERDATA, context);
    return curl_easy_setopt(transfer, CURLOPT_HEADERFUNCTION, callback);
}
// Before version 8.2, the name of this option had a third L. Later versions keep that name too.
static inline CURLcode phi_curl_allow_refused_recipients(CURL *transfer) {
    return curl_easy_setopt(transfer, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
}
static inline int phi_curl_note_connection(void *flag, char *far, char *near, int far_port, int near_port) {
    *(bool *)flag = true;
    return 0;  // CURL_PREREQFUNC_OK
}
// Sets the flag once the connection, any TLS, and any login have succeeded. Returns false before version 7.80, which cannot do that.
static inline bool phi_curl_report_connection(CURL *transfer, bool *flag) {
    enum { PREREQFUNCTION = CURLOPTTYPE_FUNCTIONPOINT + 312, PREREQDATA = CURLOPTTYPE_OBJECTPOINT + 313 };
    curl_easy_setopt(transfer, (CURLoption)PREREQDATA, flag);
    return curl_easy_setopt(transfer, (CURLoption)PREREQFUNCTION, phi_curl_note_connection) == CURLE_OK;
}
// A program that is started meanwhile must not keep the connection open.
static inline curl_socket_t phi_curl_open(void *context, curlsocktype purpose, struct curl_sockaddr *address) {
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}
static inline CURLcode phi_curl_set_close_on_exec(CURL *transfer) {
    return curl_easy_setopt(transfer, CURLOPT_OPENSOCKETFUNCTION, phi_curl_open);
}
static inline CURLcode phi_curl_get(CURL *transfer, CURLINFO info, long *value) {
    return curl_easy_getinfo(transfer, info, value);
}
static inline CURLcode phi_curl_get_text(CURL *transfer, CURLINFO info, char **value) {
    return curl_easy_getinfo(transfer, info, value);
}
// The caller frees the list.
static inline struct curl_slist *phi_curl_cookies(CURL *transfer) {
    struct curl_slist *cookies = NULL;
    curl_easy_getinfo(transfer, CURLINFO_COOKIELIST, &cookies);
    return cookies;
}
static inline void phi_curl_multi_set(
    CURLM *transfers, curl_socket_callback socket, curl_multi_timer_callback timer, void *context
) {
    curl_multi_setopt(transfers, CURLMOPT_SOCKETFUNCTION, socket);
    curl_multi_setopt(transfers, CURLMOPT_SOCKETDATA, context);
    curl_multi_setopt(transfers, CURLMOPT_TIMERFUNCTION, timer);
    curl_multi_setopt(transfers, CURLMOPT_TIMERDATA, context);
}
// The handle and the outcome of the next transfer that ended; nil if there is none.
static inline CURL *phi_curl_next_ended(CURLM *transfers, CURLcode *outcome) {
    int left;
    CURLMsg *message;
    while ((message = curl_multi_info_read(transfers, &left))) {
        if (message->msg != CURLMSG_DONE) continue;
        *outcome = message->data.result;
        return message->easy_handle;
    }
    return NULL;
}
