import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.zeromq.ZMQ;

/**
 * Prints the events of a detector, one JSON object per line: each event once, in order, none missing.
 *
 * <pre>
 * apt-get install default-jdk-headless libjeromq-java libgoogle-gson-java
 * java -cp /usr/share/java/jeromq.jar:/usr/share/java/gson.jar examples/java/Subscriber.java \
 *     tcp://127.0.0.1:7711 tcp://127.0.0.1:7712 suspect edge
 * </pre>
 *
 * The arguments are the endpoints for events and for requests, a level, and a group. The last two are optional. The
 * first lines are the current state: the last event of each node. ZeroMQ drops events if a subscriber is slow or its
 * connection breaks. The numbers of later events and beacons reveal that, and the subscriber requests what is missing.
 */
public class Subscriber {
    private static final PrintStream OUTPUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    private final ZMQ.Context context = ZMQ.context(1);
    private final String events, control, level, prefix;
    private ZMQ.Socket feed, requests;
    private long id = 0;
    private long epoch = 0; // identifies the detector's event log; 0 before the first one
    private long through = 0; // number of the last event that was printed, or does not match the filter

    public static void main(String[] arguments) {
        if (arguments.length < 2) throw new IllegalArgumentException("usage: EVENTS CONTROL [LEVEL [GROUP]]");
        new Subscriber(arguments).run();
    }

    private Subscriber(String[] arguments) {
        events = arguments[0];
        control = arguments[1];
        level = arguments.length > 2 ? arguments[2] : null;
        prefix = "e1/" + (level == null ? "" : level + "/") + (arguments.length > 3 ? arguments[3] + "/" : "");
        feed = connect(ZMQ.SUB, events);
        requests = connect(ZMQ.DEALER, control);
    }

    /**
     * Encrypts and authenticates, if PHI_KEY and PHI_SERVER_KEY name files of 'phi keygen'. With JeroMQ 0.4 or later, call
     * the three methods directly. The version in Debian 12 lacks them.
     */
    private static void useKeys(ZMQ.Socket socket) {
        String key = System.getenv("PHI_KEY");
        if (key == null) return;
        try {
            for (String[] setting : new String[][] {
                {"setCurveSecretKey", key}, {"setCurvePublicKey", key.replaceAll("key$", "pub")},
                {"setCurveServerKey", System.getenv("PHI_SERVER_KEY")},
            }) {
                byte[] text = Files.readAllLines(Path.of(setting[1])).get(1).getBytes(StandardCharsets.US_ASCII);
                ZMQ.Socket.class.getMethod(setting[0], byte[].class).invoke(socket, (Object) text);
            }
        } catch (Exception error) {
            throw new IllegalStateException("cannot use the keys: check their files, and that JeroMQ is 0.4 or later", error);
        }
    }

    private ZMQ.Socket connect(int type, String endpoint) {
        ZMQ.Socket socket = context.socket(type);
        socket.setReceiveTimeOut(1000); // ms
        socket.setSendTimeOut(1000);
        socket.setLinger(0);
        socket.setIPv4Only(!endpoint.contains("["));
        socket.setDelayAttachOnConnect(type == ZMQ.DEALER); // no request is queued for a detector that is gone
        if (type == ZMQ.SUB) {
            socket.subscribe(prefix.getBytes(StandardCharsets.UTF_8));
            socket.subscribe("b1/".getBytes(StandardCharsets.UTF_8)); // a beacon each second
        }
        useKeys(socket);
        socket.connect(endpoint);
        return socket;
    }

    private void run() {
        for (int silence = 1; !OUTPUT.checkError(); silence++) {
            JsonObject message = receive(feed);
            if (message != null) {
                apply(message);
                silence = 0;
            } else if (silence % 5 == 0) {
                System.err.println("no beacon for 5 s: the detector is down or cannot be reached");
                feed.close(); // the connection may be dead without any sign of it
                feed = connect(ZMQ.SUB, events);
            }
        }
    }

    /** The last frame of the next message; null if none arrives within a second, or if it is damaged. */
    private static JsonObject receive(ZMQ.Socket socket) {
        String frame = socket.recvStr();
        while (frame != null && socket.hasReceiveMore()) frame = socket.recvStr();
        try {
            return frame == null ? null : JsonParser.parseString(frame).getAsJsonObject();
        } catch (JsonParseException damaged) { // JeroMQ 0.3 delivers parts of messages after a connection broke
            return null;
        }
    }

    private void apply(JsonObject message) {
        long itsEpoch = message.get("epoch").getAsLong(), sequence = message.get("sequence").getAsLong();
        boolean isBeacon = message.get("kind").getAsString().equals("beacon");
        long newest = sequence; // at the wanted level
        if (isBeacon && level != null) {
            JsonObject state = message.getAsJsonObject("levels").getAsJsonObject(level);
            if (state == null) throw new IllegalArgumentException("the detector has no level " + level);
            newest = state.get("sequence").getAsLong();
        }
        if (itsEpoch != epoch) { // the first message, or the detector has begun another log
            fetch(itsEpoch, 0);
            System.err.println(itsEpoch == epoch
                    ? "up to date at event " + through + " of epoch " + epoch
                    : "the answers come from another detector than the events: check both endpoints");
        } else if (!isBeacon && sequence == through + 1) {
            OUTPUT.println(message);
            through = sequence;
        } else if (isBeacon && newest <= through && through <= sequence) {
            through = sequence; // the events in between do not match the filter
        } else if (isBeacon || sequence > through) {
            fetch(epoch, through);
        }
    }

    /** Prints all events after {@code since}. Events that arrive in the meantime wait in the queue of the feed. */
    private void fetch(long ofEpoch, long since) {
        String select = epoch == 0 ? "snapshot" : "events";
        for (boolean more = true; more; ) {
            JsonObject reply = ask(select, ofEpoch, since), error = reply.getAsJsonObject("error");
            JsonObject answer = reply.getAsJsonObject("ok");
            // If another log has begun, the next beacon says which.
            if (error != null && !error.get("code").getAsString().equals("gone")) return;
            if (error != null || answer.get("through").getAsLong() < since) { // the log lost its first or last events
                System.err.println(
                        "the detector no longer has all events after event " + since + ": the current state follows");
                select = "snapshot";
                if (error == null) since = 0;
                continue;
            }
            answer.getAsJsonArray("events").forEach(OUTPUT::println);
            epoch = ofEpoch;
            through = since = answer.get("through").getAsLong();
            more = answer.get("more").getAsBoolean();
        }
    }

    /** Sends a request until it is answered. */
    private JsonObject ask(String select, long ofEpoch, long since) {
        String request = new Gson().toJson(
                Map.of("id", ++id, "do", select, "epoch", ofEpoch, "since", since, "prefix", prefix));
        for (int attempt = 1; ; attempt++) {
            requests.send(request);
            for (JsonObject reply; (reply = receive(requests)) != null; ) {
                if (reply.get("id").getAsLong() == id) return reply; // otherwise it answers an earlier request
            }
            if (attempt % 10 == 0) {
                System.err.println("no answer to requests: the detector is down or cannot be reached");
                requests.close(); // the connection may be dead without any sign of it
                requests = connect(ZMQ.DEALER, control);
            }
        }
    }
}
