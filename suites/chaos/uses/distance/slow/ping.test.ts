/**
 * Tests that `faultline limits --ping` reads the output of ping, tcping, mtr and fping, from
 * several operating systems and in several languages. The samples were written for this test.
 */

import t from "tap";
import { parseSites } from "../../../../../chaos/plan/sites.ts";
import { adviceForOutage } from "../../../../../chaos/uses/distance/decision/outage-advice.ts";
import { impairmentOf } from "../../../../../chaos/uses/distance/question/flags.ts";
import { distributionOf } from "../../../../../chaos/uses/distance/question/ping/distribution.ts";
import { withLink } from "../../../../../chaos/uses/distance/question/ping/link.ts";
import { readMtr } from "../../../../../chaos/uses/distance/question/ping/mtr.ts";
import { parsePing } from "../../../../../chaos/uses/distance/question/ping/output.ts";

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

const MTR = `HOST: site-a        Loss%   Snt   Last   Avg  Best  Wrst StDev
  1.|-- 192.0.2.1  75.0%     4   90.0  90.0  90.0  90.0   0.0
  2.|-- 192.0.2.7  25.0%     4   12.0  11.0  10.0  12.0   0.8`;
const FPING = [10, null, 11, 12]
  .map(
    (ms, index) =>
      `b : [${index}], ${ms === null ? "timed out" : `64 bytes, ${ms}.0 ms`} (11.0 avg, 0% loss)`,
  )
  .join("\n");
const TCPING = [10, 11, 12]
  .map((ms) => `Probing 192.0.2.7:80/tcp - Port is open - time=${ms}.000ms\n`)
  .join("")
  .concat("Probing 192.0.2.7:80/tcp - No response - time=2001.204ms\n");

const OTHER_SAMPLES = {
  "Linux, Chinese": `已发送 4 个包， 已接收 3 个包, 25% 包丢失, 耗时 3004 毫秒\n${LINUX.split("\n").at(-2)}`,
  "Linux, Japanese":
    "送信パケット数 4, 受信パケット数 3, パケット損失 25%, 時間 3004ミリ秒\nrtt 最小/平均/最大/mdev = 10.000/11.000/12.000/0.816ミリ秒",
  "Windows, Chinese summary":
    "数据包: 已发送 = 4，已接收 = 3，丢失 = 1 (25% 丢失)，\n最短 = 10ms，最长 = 12ms，平均 = 11ms",
  "Windows, Russian summary": RUSSIAN.slice(RUSSIAN.indexOf("Пакетов")),
  busybox:
    "4 packets transmitted, 3 packets received, 25% packet loss\nround-trip min/avg/max = 10/11/12 ms",
  "Windows, only its summary": ENGLISH,
  "Windows, with lines left out": `${REPLY.replace("#", "10")}\n...\n${ENGLISH}`,
  tcping: `${TCPING}4 probes sent.\n3 successful, 1 failed.  (25.00% fail)`,
  "tcping, without its summary": TCPING,
  mtr: MTR,
  "mtr --csv":
    "Host,Hop,Ip,Loss%,Snt, ,Last,Avg,Best,Wrst,StDev,\nMTR.0.95,1,OK,b,1,b,25.00,4,1,12,11,10,12,0.8",
  "mtr --json": JSON.stringify({
    hubs: [90, 11].map((Avg) => ({ "Loss%": 25, Snt: 4, Avg, Best: 10, Wrst: 12, StDev: 0.8 })),
  }),
  WinMTR:
    "| Host - % | Sent | Recv | Best | Avrg | Wrst | Last |\n| b - 25 | 4 | 3 | 10 | 11 | 12 | 12 |\n|____|",
  "fping -c": FPING,
  "fping -c -q": "b : xmt/rcv/%loss = 4/3/25%, min/avg/max = 10.0/11.0/12.0",
  "fping -C": `${FPING}\n\nb : 10.0 - 11.0 12.0`,
};

const parse = (text: string) =>
  parsePing(text, (why) => {
    throw new Error(why);
  });

await t.test("every output format gives the same round trip and loss", async (t) => {
  for (const [name, text] of Object.entries({ ...SAMPLES, ...OTHER_SAMPLES })) {
    const run = parse(text);
    const { typicalMs, maxMs, deviationMs, tail, outliers } = distributionOf(run);
    t.same([run.sent, run.received, typicalMs, maxMs, tail, outliers], [4, 3, 11, 12, [], 0], name);
    t.ok(deviationMs > 0.5 && deviationMs < 0.9, name);
  }
});

await t.test("without a summary, failures count wherever they are", async (t) => {
  const [reply, lost] = [`${REPLY.replace("#", "4")}\n`, "Zeitüberschreitung der Anforderung.\n"];
  const text = `Site b.\nPing 192.0.2.7, 32 Bytes:\n${lost}${reply.repeat(6)}${lost.repeat(3)}^C\nC:\\>`;
  t.has(parse(text), { sent: 10, received: 6 });
  const spanish = "Respuesta desde 192.0.2.7: bytes=32 tiempo<1m TTL=57\n";
  t.has(parse(spanish.repeat(3)), { sent: 3, received: 3, times: [1, 1, 1] });
  const numbered = (numbers: number[]) =>
    parse(numbers.map((it) => `64 bytes from b: icmp_seq=${it} ttl=60 time=4.2 ms`).join("\n"));
  t.has(numbered([65_534, 65_535, 0, 2]), { sent: 5, received: 4 });
  t.has(numbered([65_534, 0, 65_535, 1]), { sent: 4, received: 4 });
});

await t.test("a file without replies, or with several runs, is refused", async (t) => {
  const dead = "4 packets transmitted, 0 received, 100% packet loss, time 3060ms";
  for (const text of ["", "ping: unknown host", dead, "Request timed out."])
    t.throws(() => parse(text), /has no ping replies/);
  t.throws(() => parse(LINUX + MACOS), /2 ping summaries/);
  t.throws(() => parse(`${LINUX.split("---")[0]}`.repeat(2)), /one whole run/);
  t.throws(() => parse("a : 1.0 2.0\nb : 3.0 -"), /2 targets/);
  for (const hop of [" 3.|-- ??? 100.0 4 0.0 0.0 0.0 0.0 0.0", " 3. (waiting for reply)"])
    t.throws(() => parse(`${MTR}\n${hop}`), /did not reach/);
});

const replies = (...runs: [count: number, ms: number][]): string =>
  runs.map(([count, ms]) => `${REPLY.replace("#", String(ms))}\n`.repeat(count)).join("");
const summary = (times: string): string =>
  `3000 packets transmitted, 3000 received, 0% packet loss\nrtt min/avg/max/mdev = ${times} ms`;

await t.test("jitter and loss are split by direction, and a short run is flagged", async (t) => {
  const utf16 = Buffer.from(`\ufeff${SAMPLES.Windows}`, "utf16le");
  const dir = t.testdir({ utf16, calm: replies([99, 11], [1, 80]) });
  t.has(withLink({ ping: "utf16" }, dir), {
    flags: { rtt: "11ms", jitter: "1ms", loss: "13.3975%" },
    understood:
      "utf16: 4 pings, 1 lost (25 %). The median round trip is 11 ms ± 0.82, and the longest 12 ms.",
  });
  t.match(withLink({ ping: "calm" }, dir).cautions, [/miss a loss of 3 %/, /a reply of 80 ms/]);
  t.equal(withLink({ ping: "calm", loss: "1%" }, dir).flags.loss, "1%");
});

await t.test("one late reply is a caution, and frequent ones are spikes", async (t) => {
  const dir = t.testdir({
    one: replies([2_999, 4], [1, 1_200]),
    oneInSummary: summary("4.000/4.599/1200.000/21.829"),
    many: replies([2_850, 4], [150, 104]),
    manyInSummary: summary("4.000/9.000/104.000/21.794"),
  });
  for (const ping of ["one", "oneInSummary"]) {
    const { flags, cautions } = withLink({ ping }, dir);
    t.ok(Number.parseFloat(flags.rtt ?? "") < 4.3, ping);
    t.match(flags.jitter, /^0[.\d]*ms$/, ping);
    t.match(cautions[0], /a reply of 1200 ms/, ping);
  }
  const { flags } = withLink({ ping: "many" }, dir);
  t.has(flags, { rtt: "4ms", jitter: "0ms, 2.5% from 100ms to 100ms" });
  t.same(impairmentOf(flags)?.spikes, [{ percent: 2.5, minMs: 100, maxMs: 100 }]);
  t.match(
    withLink({ ping: "manyInSummary" }, dir).flags.jitter,
    /^0ms, 3\.\d+% from 0ms to 1[45]\dms$/,
  );
});

await t.test("a spike is no longer than the late replies were", async (t) => {
  const dir = t.testdir({ late: replies([2_970, 10], [10, 80], [10, 90], [10, 100]) });
  t.has(withLink({ ping: "late" }, dir).flags, { jitter: "0ms, 0.5% from 70ms to 90ms" });
  t.same(impairmentOf({ jitter: "1% up to 80ms" })?.spikes, [{ percent: 1, minMs: 0, maxMs: 80 }]);
  t.throws(() => impairmentOf({ jitter: "1% from 80ms to 60ms" }), /ends before it begins/);
});

await t.test("a logger's timestamps change nothing, and no line is left out", async (t) => {
  const stamps = [
    "",
    "Wed Mar 04 10:00:00 UTC 2026: ",
    "Wed Mar  4 10:00:00 2026 ",
    "Mi 4. Mär 10:00:00 CET 2026 - ",
    "Mar 04 10:00:00 site-a ping[71]: ",
    "2026-03-04T10:00:00.123+01:00 ",
    "[2026-03-04 10:00:00] ",
    "3/4/2026 1:00:00 PM - ",
    "04.03.2026 10:00:00,12 ",
    "10:00:00|",
    "1772618400 ",
    "> ",
  ];
  for (const [name, text] of Object.entries({ ...SAMPLES, ...OTHER_SAMPLES })) {
    const reading = (stamp: string) => {
      const { sent, received, pings, summary, cautions } = parse(text.replace(/^/gm, stamp));
      return { stamp, sent, received, pings, summary, cautions };
    };
    const plain = reading("");
    t.strictSame(
      stamps.map(reading),
      stamps.map((stamp) => ({ ...plain, stamp })),
      name,
    );
    t.notMatch(plain.cautions.join(), /lines? that/, name);
  }
  const likeYear = summary("3/4/5/1").replaceAll("3000", "2000").replace(/^/gm, "10:00:00 ");
  t.has(parse(likeYear), { sent: 2_000 });
  t.has(parse(SAMPLES["Linux, -q"].replace(/^/gm, "ping-1 | ")), { sent: 4, received: 3 });
});

const numberedReply = (number: number, time = "4.0 ms"): string =>
  `64 bytes from 192.0.2.7: icmp_seq=${number} ttl=60 time=${time}\n`;

await t.test("a file that is not one whole run on one link is refused", async (t) => {
  const { "mtr --json": json, "mtr --csv": csv } = OTHER_SAMPLES;
  const cases: [string, RegExp][] = [
    [`Mtr_Version,${csv}`.replaceAll(",", "\t"), /without its commas/],
    [json + json, /2 reports/],
    [`${MTR}\n${json}`, /2 reports/],
    [`${csv}\n${csv.split("\n")[1]}`, /2 reports/],
    [MTR + MTR.slice(MTR.indexOf("\n")), /2 reports/],
    [json.slice(0, json.indexOf("}") + 1), /not one whole report/],
    [MTR.replace("192.0.2.7", "10.0.0.7").slice(0, -4), /row is cut/],
    [csv.replace("b,1,b", "192.0.2.7,1,192.0.2.1"), /did not reach 192.0.2.7/],
    [`${MTR}\n${LINUX}`, /several tools/],
    [`${FPING}\n${FPING}`, /two replies to ping 0/],
    [[1, 9, 1].map((number) => numberedReply(number)).join(""), /two replies to ping 1/],
    [LINUX.replace("3 received", "2 received"), /3 replies, but its summary counts 2/],
    [MACOS.replace("10.000/11.000/12.000", "30/38/40"), /mean of 11 ms, but its summary has 38/],
    [replies([2, 4]) + replies([1, 4]).replace("2.7", "2.8"), /2 addresses/],
    [`${numberedReply(1)}lost 40 of 100 (40%)`, /cannot be read: line 2/],
    ["4 KiB >>> . (ext4 /dev/vdb 50 GiB): request=1 time=2.01 ms", /a disk.*--flush/],
    ["connected to b:80 (200 bytes), seq=0 time=9.10 ms", /HTTP/],
    ["query: done, time=3 ms", /no ping replies/],
  ];
  for (const [text, cause] of cases) t.throws(() => parse(text), cause);
});

await t.test("each line is counted as what it is, or reported as left out", async (t) => {
  t.match(parse(`${replies([2, 4])}moved the cable\n${replies([2, 4])}`), {
    sent: 4,
    cautions: [/left out: line 3, "moved the cable"/, /no summary/],
  });
  t.match(parse(numberedReply(1) + numberedReply(2, "4")), { sent: 1, cautions: [/line 2/] });
  t.has(parse(`PING b (192.0.2.7)\n${numberedReply(41)}`), { sent: 41, received: 1 });
  t.strictSame(parse(numberedReply(1, "850µs") + numberedReply(2, "1.5 s")).times, [0.85, 1_500]);
  t.has(parse(`${MTR}\n    |  \`|-- 192.0.2.8`), { received: 3, lastHop: "192.0.2.7" });
  t.has(parse(`Pinging 192.0.2.7 with 32 bytes: site b\n${replies([2, 4])}`), { sent: 2 });
  const dropped = "HOST: a Loss% Drop Snt Avg Best Wrst\n1.|-- b 0.0% 1 3000 4.0 3.0 5.0";
  t.has(parse(dropped), { received: 2_999 });
  const cisco = "Success rate is 75 percent (3/4), round-trip min/avg/max = 10/11/12 ms";
  t.has(parse(cisco), { sent: 4, received: 3, summary: { mean: 11 } });
});

await t.test("timestamps give the pace, and show pings that are not listed", async (t) => {
  const midnight = `23:59:55 ${numberedReply(1)}00:00:00 ${numberedReply(2)}`;
  t.has(parse(`${midnight}9 packets transmitted, 2 received, 78% loss`), { intervalMs: 5_000 });
  const filtered = ["00", "01", "02", "42"].map((second) => `10:00:${second} ${replies([1, 4])}`);
  t.match(parse(filtered.join("")).cautions, [/no ping for 40 s before line 4/]);
});

await t.test("advice for an outage names only a timeout that is accepted", async (t) => {
  for (const outageMs of [150, 4_000, 9_000]) {
    const [, failureTimeout] = /--failure-timeout (\w+)/.exec(adviceForOutage(outageMs)) ?? [];
    t.ok(Number(parseSites({ rtt: "500ms", failureTimeout }).failureTimeout) > outageMs);
  }
  for (const outageMs of [9_001, 41_000]) t.match(adviceForOutage(outageMs), /^No failure timeout/);
});

await t.test("a spreadsheet's separator in mtr's count is one of thousands", async (t) => {
  const lines = [
    "Mtr_Version;Start_Time;Status;Host;Hop;Ip;Loss%;Snt; ;Last;Avg;Best;Wrst;StDev;",
    "MTR.0.95;1;OK;b;1;b;0,20;1.000;2;7,4;7,6;7,1;12,5;0,4",
  ];
  const read = readMtr(lines, (why) => {
    throw new Error(why);
  });
  t.has(read, { sent: 1_000, received: 998, summary: { mean: 7.6 } });
});
