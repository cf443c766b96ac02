// Words.java: byte strings as words of the shared cases, and back.
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

final class Words {
    private Words() {}

    static String word(byte[] bytes) {
        StringBuilder word = new StringBuilder();
        for (byte each : bytes) {
            char letter = (char) (each & 0xff);
            boolean isPlain = Character.isLetterOrDigit(letter) || "_.~/:".indexOf(letter) >= 0;
            word.append(
                    isPlain && letter < 128 ? "" + letter : String.format("%%%02X", (int) letter));
        }
        return word.isEmpty() ? "%" : word.toString();
    }

    static String word(Optional<byte[]> bytes) {
        return bytes.map(Words::word).orElse("-");
    }

    static byte[] value(String word) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (int i = 0; i < word.length() && !word.equals("%"); i++) {
            if (word.charAt(i) == '%') {
                bytes.write(Integer.parseInt(word.substring(i + 1, i + 3), 16));
                i += 2;
            } else {
                bytes.write(word.charAt(i));
            }
        }
        return bytes.toByteArray();
    }

    static String text(String word) {
        return new String(value(word), StandardCharsets.UTF_8);
    }

    static String yes(boolean is) {
        return is ? "yes" : "no";
    }

    /** Checks that the keys are sorted, and returns their number and the first and last key. */
    static String summary(List<byte[]> keys) {
        for (int i = 1; i < keys.size(); i++) {
            if (Arrays.compareUnsigned(keys.get(i - 1), keys.get(i)) >= 0) {
                return "not in order";
            }
        }
        int last = keys.size() - 1;
        return last < 0 ? "0" : last + 1 + " " + word(keys.get(0)) + " " + word(keys.get(last));
    }
}
