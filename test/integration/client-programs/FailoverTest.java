// Controls a topology of `vedette up` with only the JDK.
import java.io.*;
import java.net.*;
import java.net.http.*;

public class FailoverTest {
    static String control(String action, String json) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(System.getenv("VEDETTE_CONTROL_URL") + "/" + action))
            .header("Authorization", "Bearer " + System.getenv("VEDETTE_CONTROL_TOKEN"))
            .POST(HttpRequest.BodyPublishers.ofString(json));
        var response = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) throw new AssertionError(action + ": " + response.body());
        return response.body();
    }

    static String command(String address, String line) throws IOException {
        try (var socket = new Socket(address.split(":")[0], Integer.parseInt(address.split(":")[1]))) {
            socket.getOutputStream().write((line + "\r\n").getBytes());
            return new BufferedReader(new InputStreamReader(socket.getInputStream())).readLine();
        }
    }

    public static void main(String[] arguments) throws Exception {
        for (var fault : new String[] {"kill", "pause", "partition"}) {
            control("reset", "{}");
            command(System.getenv("VEDETTE_MASTER"), "INCR orders");
            control("wait-until-settled", "{}");
            control(fault, "{\"target\": \"master\"}");
            var master = control("wait-for-failover", "{}").replaceAll("(?s).*\"address\":\"([^\"]+).*", "$1");
            var reply = command(master, "INCR orders");
            if (!reply.equals(":2")) throw new AssertionError(fault + ": " + reply);
            System.out.println(fault + ": the order survived");
        }
    }
}
