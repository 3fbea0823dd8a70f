import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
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
     * Java has no JSON parser of its own. This finds the kind of a change, and the name of its node with the escapes of JSON. Use your
     * program's JSON library instead, which also gives you the labels.
     */
    private static final Pattern CHANGE = Pattern.compile("data: \\{\"kind\":\"(\\w+)\"(?:.*\"node\":\"((?:[^\"\\\\]|\\\\.)*)\")?");

    /** Reads one connection until it fails. Each connection begins with all members, so it fills a table of its own. */
    private static void readStream(URI address, Consumer<Set<String>> onChange) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) address.toURL().openConnection();
        // The detector sends something every second, so a longer silence means that the connection is broken.
        connection.setConnectTimeout(5000);
        connection.setReadTimeout(5000);
        if (!TOKEN.isEmpty()) connection.setRequestProperty("Authorization", "Bearer " + TOKEN);
        try (BufferedReader reader = new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.UTF_8))) {
            Set<String> members = new TreeSet<>();
            boolean isLive = false;
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                Matcher change = CHANGE.matcher(line);
                if (!change.lookingAt()) continue;
                String kind = change.group(1);
                if (kind.equals("joined")) members.add(change.group(2));
                if (kind.equals("lost")) members.remove(change.group(2));
                if (kind.equals("live")) isLive = true;
                if (kind.equals("stale")) System.err.println("the members may be out of date: " + line);
                else if (isLive) onChange.accept(new TreeSet<>(members));
            }
            throw new IOException("the stream has ended");
        } finally {
            connection.disconnect();
        }
    }

    /** Does not return, so give it a thread. While the detector is away, the last members stay in effect. */
    public static void follow(String detector, String group, Consumer<Set<String>> onChange) {
        URI address = URI.create(detector + "/api/v1/events?view=members&group=" + URLEncoder.encode(group, StandardCharsets.UTF_8));
        try {
            while (true) {
                try {
                    readStream(address, onChange);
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
