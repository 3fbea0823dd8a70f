import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Sends a heartbeat by HTTP every second, and says goodbye at SIGTERM or SIGINT. It needs Java 11 or later.
 *
 * <pre>java examples/java/Heartbeats.java 'http://127.0.0.1:7780/heartbeat/shop/web-1?label=zone=eu-1'</pre>
 *
 * With several detectors, give one URL for each. PHI_TOKEN may have the token that 'phi invite --http' prints.
 */
public class Heartbeats {
    /** It differs at each start, so that Phi can tell a restart from a stall. */
    private static final UUID LIFE = UUID.randomUUID();
    private static final String TOKEN = System.getenv().getOrDefault("PHI_TOKEN", "");

    private final HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private final String url;
    private final String query;
    private CompletableFuture<Void> pending = CompletableFuture.completedFuture(null);
    private volatile String lastProblem = "";

    /** Starts heartbeats in the background. */
    public Heartbeats(String url) {
        String labels = URI.create(url).getRawQuery();
        this.url = url.replaceFirst("/?(\\?.*)?$", "");
        query = "?every=1s&life=" + LIFE + (labels == null ? "" : "&" + labels);
        timer.scheduleWithFixedDelay(this::beat, 0, 1, TimeUnit.SECONDS);
    }

    /** Stops the heartbeats, and says goodbye. */
    public synchronized void leave() {
        timer.shutdown();
        pending.join(); // a heartbeat that arrived after the goodbye would undo it
        call("/stop").join(); // a program that has finished its work calls /leave
    }

    /** A slow call does not delay the next one. */
    private synchronized void beat() {
        if (!timer.isShutdown()) pending = CompletableFuture.allOf(pending, call(""));
    }

    private CompletableFuture<Void> call(String suffix) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url + suffix + query))
            .POST(HttpRequest.BodyPublishers.noBody())
            .timeout(Duration.ofSeconds(3));
        if (!TOKEN.isEmpty()) request.header("Authorization", "Bearer " + TOKEN);
        return client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
            .orTimeout(4, TimeUnit.SECONDS) // the request's own limit ends with the header of the answer
            .thenApply(response -> response.statusCode() == 200 ? "" : "status " + response.statusCode() + ": " + response.body())
            .exceptionally(Throwable::toString)
            .thenAccept(problem -> {
                if (!problem.isEmpty() && !problem.equals(lastProblem)) System.err.println("no heartbeat reaches " + url + ": " + problem);
                lastProblem = problem;
            });
    }

    public static void main(String[] urls) {
        if (urls.length == 0) throw new IllegalArgumentException("usage: Heartbeats URL...");
        for (String url : urls) {
            Heartbeats heartbeats = new Heartbeats(url);
            // The hook also runs after System.exit. In a real service, call leave() only if the stop is intended.
            Runtime.getRuntime().addShutdownHook(new Thread(heartbeats::leave));
        }
        // Your program's own work goes here.
    }
}
