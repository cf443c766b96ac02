// Main.java: runs the named service as a plugin, or in a node if the other arguments are settings.
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.raftcs.service.Server;
import org.raftcs.service.ServiceType;
import org.raftcs.service.Services;

final class Main {
    private Main() {}

    public static void main(String[] all) throws InterruptedException {
        ServiceType type =
                switch (all[0]) {
                    case "bank_1" -> ServiceType.ofTables(Bank.First.class, Bank.FirstCode::new);
                    case "bank_2" -> ServiceType.ofTables(Bank.Second.class, Bank.SecondCode::new);
                    case "jobs_1" -> ServiceType.ofTables(Jobs.First.class, Jobs.FirstCode::new);
                    case "jobs_2" -> ServiceType.ofTables(Jobs.Second.class, Jobs.SecondCode::new);
                    case "ordinary" -> ServiceType.ofTables(Ordinary.class, Ordinary.Code::new);
                    case "owners" -> ServiceType.ofTables(Owners.class, Owners.Code::new);
                    case "tasks" -> ServiceType.ofTables(Tasks.class, Tasks.Code::new);
                    default -> ServiceType.ofTables(Values.class, Values.Code::new);
                };
        String[] arguments = Arrays.copyOfRange(all, 1, all.length);
        if (!arguments[0].contains("=")) {
            Services.serve(arguments, type);
            return;
        }
        Map<String, String> settings = new HashMap<>();
        for (String word : arguments) {
            settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        }
        Server node = Server.start(settings, type);
        Runnable stop =
                () -> {
                    node.close();
                    Runtime.getRuntime().halt(0);
                };
        Runtime.getRuntime().addShutdownHook(new Thread(stop));
        System.out.println("ready language=java");
        Thread.currentThread().join();
    }
}
