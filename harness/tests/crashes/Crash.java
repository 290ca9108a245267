/** Crashes in the way that its argument names. */
public class Crash {
  static void append(long index) {
    throw new IllegalStateException("entry " + index + " follows a gap");
  }

  static int descend(int depth) {
    return String.valueOf(depth).length() + descend(depth + 1);
  }

  public static void main(String[] arguments) throws Exception {
    assert !arguments[0].equals("assert") : "no leader";
    long pid = ProcessHandle.current().pid();
    switch (arguments[0]) {
      case "uncaught" -> append(pid);
      case "cause" ->
          java.util.concurrent.CompletableFuture.runAsync(() -> java.util.List.of().get(0)).get();
      case "recursion" -> descend(0);
      default -> {
        var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
        field.setAccessible(true);
        ((sun.misc.Unsafe) field.get(null)).putInt(0L, 1);
      }
    }
  }
}
