import java.net.InetAddress;
import java.util.*;
import java.util.concurrent.*;
import javax.net.ssl.*;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/** Prints, for each line of settings, the servers that Kafka's client accepts and who it is to them. */
public class Judge {
    static final String[] SERVERS = {"broker", "common", "numeric", "elsewhere", "impostor", "user"};
    static final String[] HOSTS = {"localhost", "127.0.0.1"};

    public static void main(String[] args) throws Exception {
        for (String line : new String(System.in.readAllBytes()).split("\n")) {
            List<String> accepted = new ArrayList<>();
            try (var client = factory(line)) {
                for (String name : SERVERS) {
                    var server = factory("ssl.truststore.type=PEM ssl.truststore.location=users.pem ssl.keystore.type=PEM ssl.keystore.location=" + name + ".pem");
                    for (String host : HOSTS) {
                        String user = connect(client, server, host, line.endsWith("algorithm=") ? "" : "https");
                        if (user != null) accepted.add(user + "@" + name + "/" + host);
                    }
                }
            } catch (org.apache.kafka.common.KafkaException unreadable) {
                accepted.clear();
            }
            System.out.println(line + "\t" + (accepted.isEmpty() ? "none" : String.join(" ", accepted)));
        }
    }

    static DefaultSslEngineFactory factory(String line) {
        Map<String, String> settings = new HashMap<>(Map.of("bootstrap.servers", "localhost:1"));
        for (String setting : line.split(" ")) settings.put(setting.split("=")[0], setting.split("=", 2)[1]);
        var factory = new DefaultSslEngineFactory();
        factory.configure(new AdminClientConfig(settings).values());
        return factory;
    }

    /** Returns the common name of the client's certificate, "" without one, or null after a failure. */
    static String connect(DefaultSslEngineFactory client, DefaultSslEngineFactory server, String host, String check) throws Exception {
        try (var listener = (SSLServerSocket) server.sslContext().getServerSocketFactory().createServerSocket(0, 1, InetAddress.getLoopbackAddress());
             var near = (SSLSocket) client.sslContext().getSocketFactory().createSocket(host, listener.getLocalPort())) {
            listener.setWantClientAuth(true);
            var user = new FutureTask<String>(() -> {
                try (var far = (SSLSocket) listener.accept()) {
                    far.setTcpNoDelay(true);
                    far.startHandshake();
                    return far.getSession().getPeerPrincipal().getName().substring("CN=".length());
                } catch (SSLPeerUnverifiedException anonymous) {
                    return "";
                }
            });
            new Thread(user).start();
            var parameters = near.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm(check);
            near.setSSLParameters(parameters);
            near.setTcpNoDelay(true);
            near.startHandshake();
            return user.get();
        } catch (java.io.IOException | ExecutionException refused) {
            return null;
        }
    }
}
