import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.zeromq.ZMQ;

/**
 * Sends heartbeats until it receives SIGTERM or SIGINT, and then says goodbye.
 *
 * <pre>
 * apt-get install default-jdk-headless libjeromq-java
 * java -cp /usr/share/java/jeromq.jar examples/java/Node.java tcp://127.0.0.1:7710 edge edge-1 1000
 * </pre>
 *
 * The arguments are the endpoint, group, name, and milliseconds between heartbeats.
 */
public class Node {
    /** Flags of a heartbeat. */
    private static final int LEAVING = 1, LONG_FORM = 2, REASON = 8;
    /** Says that the goodbye which follows is a stop. A program that has finished its work leaves that out. */
    private static final String STOP = "{\"reason\":\"it was stopped\",\"stopped\":\"true\"}";

    private final String group, name;
    private final long interval; // ns
    private final int incarnation = (int) (System.currentTimeMillis() / 1000);
    private final ZMQ.Context context = ZMQ.context(1);
    private final ZMQ.Socket socket = context.socket(ZMQ.XPUB);

    private Node(String endpoint, String group, String name, long milliseconds) {
        this.group = group;
        this.name = name;
        interval = TimeUnit.MILLISECONDS.toNanos(milliseconds);
        socket.setDelayAttachOnConnect(true); // without a connection, nothing is queued: a late heartbeat is worthless
        socket.setSndHWM(16);
        socket.setXpubVerbose(true); // reports each detector that subscribes, also behind a relay
        socket.setIPv4Only(!endpoint.contains("["));
        socket.setLinger(500); // ms for the goodbye to leave
        useKeys(socket);
        socket.connect(endpoint);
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

    public static void main(String[] arguments) throws Exception {
        if (arguments.length != 4) {
            System.err.println("usage: Node ENDPOINT GROUP NAME MILLISECONDS");
            System.exit(64);
        }
        Node node = new Node(arguments[0], arguments[1], arguments[2], Long.parseLong(arguments[3]));
        CountDownLatch stopping = new CountDownLatch(1);
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping.countDown();
            try {
                main.join(); // Java ends when this hook returns
            } catch (InterruptedException ignored) {
                // It ends without a goodbye.
            }
        }));
        node.run(stopping);
    }

    private void run(CountDownLatch stopping) throws Exception {
        long start = System.nanoTime(), next = 0, left;
        byte[] frame = null;
        do {
            boolean isNew = hasNewSubscriber();
            long now = System.nanoTime();
            if (now - start >= next * interval) {
                // Numbers follow the schedule. If this program was paused, the heartbeats of that time count as missing.
                long sequence = (now - start) / interval;
                frame = heartbeat((int) sequence, now, 0, "");
                socket.send(frame, 0);
                next = sequence + 1;
            } else if (isNew) {
                socket.send(frame, 0); // the subscriber has missed it; other detectors recognise the copy
            }
            left = start + next * interval - System.nanoTime();
        } while (!stopping.await(Math.min(left, TimeUnit.MILLISECONDS.toNanos(100)), TimeUnit.NANOSECONDS));
        socket.send(heartbeat(0, 0, REASON, STOP), 0);
        socket.send(heartbeat((int) next, System.nanoTime(), LEAVING, ""), 0);
        socket.close();
        context.term();
    }

    /** Reads the messages of the socket. Those that begin with 1 are subscriptions. A flood must not delay the heartbeats. */
    private boolean hasNewSubscriber() {
        boolean found = false;
        byte[] message;
        for (int count = 0; count < 1000 && (message = socket.recv(ZMQ.DONTWAIT)) != null; count++) {
            found |= message.length > 0 && message[0] == 1;
        }
        return found;
    }

    /** One frame as in docs/reference/protocol.md. The long form has the node's name every time. */
    private byte[] heartbeat(int sequence, long sent, int flags, String labels) throws NoSuchAlgorithmException {
        byte[] path = (group + "/" + name).getBytes(StandardCharsets.UTF_8);
        ByteBuffer frame = ByteBuffer.allocate(1024).order(ByteOrder.LITTLE_ENDIAN);
        frame.put((byte) 'P').put((byte) 'H');
        frame.put(MessageDigest.getInstance("SHA-256").digest(path), 0, 8);
        frame.put((byte) 1).put((byte) (LONG_FORM | flags)); // version, flags
        frame.putFloat(interval / 1e9f).putInt(incarnation).putInt(sequence).putLong(sent);
        for (String part : new String[] {group, name}) {
            byte[] text = part.getBytes(StandardCharsets.UTF_8);
            frame.put((byte) text.length).put(text);
        }
        byte[] json = labels.getBytes(StandardCharsets.UTF_8);
        frame.putShort((short) json.length).put(json);
        byte[] bytes = new byte[frame.flip().remaining()];
        frame.get(bytes);
        return bytes;
    }
}
