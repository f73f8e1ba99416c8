/** Tests that flags take units as tools print them, and never guess what a separator means. */
import t from "tap";
import { read } from "../../../../../chaos/uses/distance/question/flags.ts";
import { readBandwidth } from "../../../../../harness/support/input/bandwidth.ts";
import { ambiguityIn } from "../../../../../harness/support/input/separators.ts";
import { commandHere } from "../../../cli/here.ts";

await t.test("units are read as tools print them", async (t) => {
  const kilobytes = {
    "861 Mbits/sec": 107_625,
    "1000Mb/s": 125_000,
    "1 Gbps": 125_000,
    "100MBPS": 12_500,
    "25MBps": 25_000,
    "1 MiB/s": 1_048.576,
    "1 MBytes/sec": 1_048.576,
    "8000 bps": 1,
    "100mb/s": null,
    "100MB": null,
    "100": null,
  };
  for (const [text, rate] of Object.entries(kilobytes)) t.equal(readBandwidth(text), rate, text);
  t.equal(read("baseLatency", "456 usecs"), 0.456);
  t.throws(() => read("baseLatency", "4"), /needs a unit/);
  for (const text of ["450 IOPS", "450 ops/sec", "450 trans/sec"]) t.equal(read("rate", text), 450);
  for (const text of ["2,500", "2 500", "2'500", "2,5", "1.000.000"])
    t.throws(() => read("rate", text), /takes a decimal point/, text);
});

await t.test("a number is ambiguous only if its separator may group thousands", async (t) => {
  t.equal(ambiguityIn("throughput > 2.500/s"), "2.500 is ambiguous: write 2500 or 2.5");
  t.equal(ambiguityIn("0..1,024km"), "1,024 is ambiguous: write 1024 or 1.0240");
  for (const text of [
    "0.500",
    "2.50",
    "1.0240",
    "1234.500",
    "p99.900",
    "99.999%",
    "192.168.100.200",
  ])
    t.equal(ambiguityIn(text), null, text);
});

await t.test("every command refuses an ambiguous number, or prints its reading", async (t) => {
  const dir = t.testdir({});
  // `--help` ends the command after its flags are parsed.
  const parse = (line: string) => commandHere(dir, ...line.split(" "), "--help");
  for (const line of [
    "limits --rate 2.500",
    "limits --distance=0..2.500km",
    "limits --flush a=1ms,b=2.500us",
    "limits --data-size 2.500GB",
    "run --rate 2.500",
    "sim --time-limit 2.500s",
    "up --distance 2.500km",
    "fault delay --bandwidth 2.500Mbit",
  ])
    t.match(await parse(line), { status: 4, err: /2\.500 is ambiguous.*2500 or 2\.5/ }, line);
  t.match(await parse("run --rate 3.125"), { status: 0, err: /3\.125 is read as a decimal/ });
  t.match(await parse("run --option waitMs=2.000"), { status: 0, err: /not as in 2000/ });
  t.match(await parse("limits --rtt 2,5ms"), { status: 0, err: /2 and 5/ });
  const plain = "limits --rtt 3.100ms --loss 1.250 --distance 0,100,250km --ping 1.500 --rate 2.5";
  t.has(await parse(plain), { status: 0, err: "" });
});
