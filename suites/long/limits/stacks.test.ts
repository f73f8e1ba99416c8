/**
 * Runs `faultline limits` on a user's compose file. It measures request latency at several round
 * trip times between two sites. On a busy machine it repeats measurements, which takes minutes.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copySample, inProject } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };

await t.test("five queries add five round trips to a request", options, async (t) => {
  const dir = copySample("shop", t.testdir({}));
  const ran = await inProject(
    dir,
    "limits --system ./docker-compose.yml --site a=app --site b=db --rtt 4,44 --samples 40",
    ...["--workload", "http://app:8080/orders", "--objective", "request p50 < 500ms"],
  );
  t.equal(ran.status, 0, "the question is decided, and no safety check fails", ran);
  const stored = readFileSync(join(dir, ".faultline/limits/latest/sweep.json"), "utf8");
  const { measurements } = JSON.parse(stored) as Sweep;
  // Other work on the machine disturbs the fastest request least.
  const fastestAt = (rttMs: number): number =>
    Math.min(...(measurements.find(({ setRttMs }) => setRttMs === rttMs)?.requests?.ms ?? []));
  const slope = (fastestAt(44) - fastestAt(4)) / 40;
  t.ok(Math.abs(slope - 5) <= 0.5, `slope ${slope}`, ran);
});

const STORE = `require("net").createServer((it) =>
  it.on("error", () => {}).once("data", () => it.end("x".repeat(100000)))).listen(7000)`;
const APP = `require("http").createServer((_, reply) =>
  require("net").connect(7000, "store", function () { this.write("get"); })
    .on("error", () => reply.destroy()).on("end", () => reply.end()).resume()).listen(8080)`;

await t.test("a new connection costs a round trip, and loss drops packets", options, async (t) => {
  const service = (code: string) => ({ image: "node:24-slim", command: ["node", "-e", code] });
  const services = { app: { ...service(APP), depends_on: ["store"] }, store: service(STORE) };
  const dir = t.testdir({ "compose.yml": JSON.stringify({ services }) });
  const ran = await inProject(
    dir,
    "limits --system ./compose.yml --site a=app --site b=store --rtt 100 --points 2 --loss 5%",
    ...["--samples", "40", "--workload", "http://app:8080/", "--objective", "request p50 < 5s"],
  );
  t.equal(ran.status, 0, "the question is decided, and no safety check fails", ran);
  const stored = readFileSync(join(dir, ".faultline/limits/latest/sweep.json"), "utf8");
  const [point] = (JSON.parse(stored) as Sweep).measurements;
  const times = point?.requests?.ms ?? [];
  t.ok(Math.min(...times) > 190, `two round trips: ${times.join()}`, ran);
  t.ok(Math.max(...times) > 390, "a lost packet waits for the kernel's timer");
  t.has(point, { inexactLoss: { by: "firewall" }, incomplete: null });
  t.ok((point?.largestBurst ?? 0) > 14_480, "the reply is larger than the first window");
});
