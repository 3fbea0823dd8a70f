import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Follows the living members of a group by server-sent events, and prints them at each change. It needs Java 11 or later.
 *
 * <pre>java examples/java/Members.java http://127.0.0.1:7780 shop</pre>
 *
 * PHI_TOKEN may have the token that 'phi invite --http --subscriber' prints.
 */
public class Members {
    private static final String TOKEN = System.getenv().getOrDefault("PHI_TOKEN", "");

    /**
     * Java has no JSON parser of its own. These patterns find the few fields that the table needs, and leave the escapes of JSON in the
     * name of a node. Use your program's JSON library instead, which also gives you the labels.
     */
    private static final class Message {
        private static final Pattern KIND = Pattern.compile("\"kind\":\"(\\w+)\"");
        private static final Pattern NODE = Pattern.compile("\"life\":\\d+,\"node\":\"((?:[^\"\\\\]|\\\\.)*)\"");
        private static final Pattern EPOCH = Pattern.compile("\"epoch\":(\\d+)");
        private static final Pattern KEEP = Pattern.compile("\"keep_seconds\":([-+.eE\\d]+)");
        private static final Pattern LISTENING = Pattern.compile("\"listening_seconds\":([-+.eE\\d]+)");

        final String kind;
        final String node;
        final long epoch;
        final double keepSeconds;
        final double listeningSeconds;

        Message(String json) {
            kind = find(KIND, json, "");
            node = find(NODE, json, "");
            epoch = Long.parseLong(find(EPOCH, json, "0"));
            keepSeconds = Double.parseDouble(find(KEEP, json, "0"));
            listeningSeconds = Double.parseDouble(find(LISTENING, json, "0"));
        }

        private static String find(Pattern field, String json, String ifAbsent) {
            Matcher match = field.matcher(json);
            return match.find() ? match.group(1) : ifAbsent;
        }
    }

    /** The table outlasts each connection, because a detector that has lost its state must first hear the members again. */
    private static final class MemberTable {
        /** The last "joined" or "updated" of each member. */
        private final Map<String, Message> entries = new HashMap<>();
        /** The members that the present connection has not named yet. */
        private final Set<String> unconfirmed = new HashSet<>();
        private final Consumer<Set<String>> onChange;
        private boolean wasLive = false;
        private boolean hasNews = false;

        MemberTable(Consumer<Set<String>> onChange) {
            this.onChange = onChange;
        }

        void beginConnection() {
            unconfirmed.addAll(entries.keySet());
        }

        void apply(String json) {
            Message message = new Message(json);
            switch (message.kind) {
                case "joined":
                case "updated":
                    entries.put(message.node, message);
                    unconfirmed.remove(message.node);
                    hasNews = true;
                    break;
                case "lost":
                    remove(message.node);
                    break;
                case "live":
                    wasLive = true;
                    hasNews = true;
                    break;
                case "stale":
                    System.err.println("the members may be out of date: " + json);
                    break;
                case "beacon":
                    removeUnheard(message);
                    report();
                    break;
                default:
                    break;
            }
        }

        /** At a beacon, the detector has named all members that it knows. In another epoch, it may not have heard the others yet. */
        private void removeUnheard(Message beacon) {
            for (String node : Set.copyOf(unconfirmed)) {
                Message entry = entries.get(node);
                if (entry.epoch == beacon.epoch || beacon.listeningSeconds >= entry.keepSeconds) remove(node);
            }
        }

        private void remove(String node) {
            unconfirmed.remove(node);
            if (entries.remove(node) != null) hasNews = true;
        }

        private void report() {
            if (!wasLive || !hasNews) return;
            hasNews = false;
            onChange.accept(new TreeSet<>(entries.keySet()));
        }
    }

    /** Reads one connection until it fails. */
    private static void readStream(URI address, MemberTable table) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) address.toURL().openConnection();
        // The detector sends something every second, so a longer silence means that the connection is broken.
        connection.setConnectTimeout(5000);
        connection.setReadTimeout(5000);
        if (!TOKEN.isEmpty()) connection.setRequestProperty("Authorization", "Bearer " + TOKEN);
        try (BufferedReader reader = new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.UTF_8))) {
            table.beginConnection();
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                if (line.startsWith("data: ")) table.apply(line.substring("data: ".length()));
            }
            throw new IOException("the stream has ended");
        } finally {
            connection.disconnect();
        }
    }

    /** Does not return, so give it a thread. While the detector is away, the last members stay in effect. */
    public static void follow(String detector, String group, Consumer<Set<String>> onChange) {
        URI address = URI.create(detector + "/api/v1/events?view=members&keep=true&group=" + URLEncoder.encode(group, StandardCharsets.UTF_8));
        MemberTable table = new MemberTable(onChange);
        try {
            while (true) {
                try {
                    readStream(address, table);
                } catch (IOException problem) {
                    System.err.println("the members may be out of date: " + problem);
                }
                Thread.sleep(1000);
            }
        } catch (InterruptedException stop) {
            Thread.currentThread().interrupt();
        }
    }

    public static void main(String[] arguments) {
        if (arguments.length != 2) throw new IllegalArgumentException("usage: Members URL GROUP");
        new Thread(() -> follow(arguments[0], arguments[1], members -> System.out.println("members: " + members))).start();
        // Your program's own work goes here.
    }
}
