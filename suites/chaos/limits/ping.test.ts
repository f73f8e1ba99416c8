/** `--ping` reads the ping of every system. The samples were written for this test. */
import t from "tap";
import { parsePing, withLink } from "../../../chaos/experiments/limits/ping.ts";

const LINUX = `PING 192.0.2.7 (192.0.2.7) 56(84) bytes of data.
64 bytes from 192.0.2.7: icmp_seq=1 ttl=57 time=10.0 ms
64 bytes from 192.0.2.7: icmp_seq=2 ttl=57 time=11.0 ms
64 bytes from 192.0.2.7: icmp_seq=2 ttl=57 time=90.0 ms (DUP!)
From 192.0.2.1 icmp_seq=3 Destination Host Unreachable
64 bytes from 192.0.2.7: icmp_seq=4 ttl=57 time=12.0 ms

--- 192.0.2.7 ping statistics ---
4 packets transmitted, 3 received, +1 duplicates, +1 errors, 25% packet loss, time 3004ms
rtt min/avg/max/mdev = 10.000/11.000/12.000/0.816 ms
`;
const MACOS = `PING 192.0.2.7 (192.0.2.7): 56 data bytes
64 bytes from 192.0.2.7: icmp_seq=0 ttl=57 time=10.000 ms
Request timeout for icmp_seq 1
64 bytes from 192.0.2.7: icmp_seq=2 ttl=57 time=11.000 ms
64 bytes from 192.0.2.7: icmp_seq=3 ttl=57 time=12.000 ms
^C
--- 192.0.2.7 ping statistics ---
4 packets transmitted, 3 packets received, 25.0% packet loss
round-trip min/avg/max/stddev = 10.000/11.000/12.000/0.816 ms
`;

function windows(reply: string, lost: string, summary: string): string {
  const [first, ...rest] = ["10", "11", "12"].map((ms) => reply.replace("#", ms));
  return ["", "Ping 192.0.2.7, 32 bytes:", first, lost, ...rest, "", summary].join("\r\n");
}

const ENGLISH = `Ping statistics for 192.0.2.7:
    Packets: Sent = 4, Received = 3, Lost = 1 (25% loss),
Approximate round trip times in milli-seconds:
    Minimum = 10ms, Maximum = 12ms, Average = 11ms`;
const REPLY = "Reply from 192.0.2.7: bytes=32 time=#ms TTL=57";
const RUSSIAN = windows(
  "Ответ от 192.0.2.7: число байт=32 время=#мс TTL=57",
  "Превышен интервал ожидания для запроса.",
  "Пакетов: отправлено = 4, получено = 3, потеряно = 1\n(25% потерь)\nМинимальное = 10мсек, Максимальное = 12 мсек, Среднее = 11 мсек",
);

const SAMPLES = {
  Linux: LINUX,
  "Linux, -q": LINUX.replace(/^(64|From).*\n/gm, ""),
  "Linux, without its summary": LINUX.split("---")[0] ?? "",
  "Linux, German": LINUX.replaceAll("time=", "Zeit=")
    .replace(/(\d)\.(\d+( ms|\/))/g, "$1,$2")
    .replace("packets transmitted, 3 received", "Pakete übertragen, 3 empfangen"),
  macOS: MACOS,
  "macOS, without its summary": MACOS.split("^C")[0] ?? "",
  Windows: windows(REPLY, "Request timed out.", ENGLISH),
  "Windows, without its summary": windows(REPLY, "Request timed out.", ""),
  "Windows, IPv6": windows("Reply from 2001:db8::7: time=#ms ", "General failure.", ENGLISH),
  "Windows, unreachable": windows(
    REPLY,
    "Reply from 192.0.2.1: Destination host unreachable.",
    ENGLISH.replace("3, Lost = 1 (25", "4, Lost = 0 (0"),
  ),
  German: windows(
    "Antwort von 192.0.2.7: Bytes=32 Zeit=#ms TTL=57",
    "Zeitüberschreitung der Anforderung.",
    "Pakete: Gesendet = 4, Empfangen = 3, Verloren = 1\n(25% Verlust),\nMinimum = 10ms, Maximum = 12ms, Mittelwert = 11ms",
  ),
  French: windows(
    "Réponse de 192.0.2.7\u00a0: octets=32 temps=# ms TTL=57",
    "Délai d'attente de la demande dépassé.",
    "Paquets\u00a0: envoyés = 4, reçus = 3, perdus = 1 (perte 25%),",
  ),
  Japanese: windows(
    "192.0.2.7 からの応答: バイト数 =32 時間 =#ms TTL=57",
    "要求がタイムアウトしました。",
    "パケット数: 送信 = 4、受信 = 3、損失 = 1 (25% の損失)、\n最小 = 10ms、最大 = 12ms、平均 = 11ms",
  ),
  Russian: RUSSIAN,
  "Russian, in its code page": RUSSIAN.replace(/[А-я]/g, "\ufffd"),
};

await t.test("every form gives the same link", async (t) => {
  for (const [name, text] of Object.entries(SAMPLES)) {
    const { deviationMs, ...rest } = parsePing(text, name);
    t.same(rest, { sent: 4, received: 3, meanMs: 11, maxMs: 12 }, name);
    t.equal(deviationMs.toFixed(3), "0.816", name);
  }
  t.equal(parsePing(REPLY.replace("=#", "<1"), "").meanMs, 1);
});

await t.test("a file without replies, or with several runs, is refused", async (t) => {
  const dead = "4 packets transmitted, 0 received, 100% packet loss, time 3060ms";
  for (const text of ["", "ping: unknown host", dead, `Request timed out.\n${ENGLISH}`])
    t.throws(() => parsePing(text, "ping.txt"), /ping.txt has no ping replies/);
  t.throws(() => parsePing(LINUX + MACOS, "ping.txt"), /2 ping summaries/);
  t.throws(() => parsePing(`${LINUX.split("---")[0]}`.repeat(2), "ping.txt"), /one whole run/);
});

await t.test("the link is split into two directions, and its blind spots are named", async (t) => {
  const calm = `${REPLY.replace("#", "11")}\n`.repeat(99) + REPLY.replace("#", "80");
  const dir = t.testdir({ utf16: Buffer.from(`\ufeff${SAMPLES.Windows}`, "utf16le"), calm });
  t.has(withLink({ ping: "utf16" }, dir).flags, { rtt: "11ms", jitter: "1ms", loss: "13.3975%" });
  t.match(withLink({ ping: "calm" }, dir).cautions, [/miss a loss of 3 %/, /spikes of up to 80/]);
  t.equal(withLink({ ping: "calm", loss: "1%" }, dir).flags.loss, "1%");
});
