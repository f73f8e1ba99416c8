/** Tests the jitter of each packet (`PacketJitter`), on a path of 10 ms ± 4 ms each way. */
import { mean } from "simple-statistics";
import t from "tap";
import { NO_DELAY } from "../../../harness/bed/proxy/link-table.ts";
import { delayToxics } from "../../../harness/bed/proxy/toxics.ts";
import { PacketJitter } from "../../../harness/bed/tcp/jitter.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";

const PATH = { delayMs: 10, jitterMs: 4, rateKBps: 0 };
const THREE_SEGMENTS = 4_200;

/** The mean offsets of a request, sent in these pieces at once, and of its immediate reply. */
function meanOffsets(pieces: readonly number[], path = PATH): number[] {
  const draws = forkRandom(1, "jitter");
  const jitter = new PacketJitter(
    () => path,
    () => draws.below(1e6) / 1e6,
  );
  const trips = Array.from({ length: 20_000 }, (_, index) => {
    const sentAt = 1_000 * index;
    const out = Math.max(...pieces.map((bytes) => jitter.offsetOf("forward", sentAt, bytes)));
    return { out, back: jitter.offsetOf("backward", sentAt + path.delayMs + out + 0.001, 50) };
  });
  const rounded = (ms: number[]): number => Math.round(4 * mean(ms)) / 4 + 0;
  return [rounded(trips.map(({ out }) => out)), rounded(trips.map(({ back }) => back))];
}

await t.test("a single packet is as often early as late", async (t) => {
  t.same(meanOffsets([100]), [0, 0]);
  t.same(meanOffsets([100, 100, 100]), [0, 0], "messages of one instant share it");
  t.same(meanOffsets([THREE_SEGMENTS], { ...PATH, jitterMs: 0 }), [0, 0], "without jitter");
});

// The largest of n uniform draws from -4 to 4 has the mean 4 (n - 1) / (n + 1).
await t.test("a message waits for its slowest segment", async (t) => {
  t.equal(meanOffsets([THREE_SEGMENTS])[0], 2);
  t.equal(meanOffsets([10_000])[0], 3);
  t.equal(meanOffsets([THREE_SEGMENTS], { ...PATH, rateKBps: 100 })[0], 0, "unless they are apart");
});

await t.test("a reply waits behind the acknowledgement of its request", async (t) => {
  t.equal(meanOffsets([2_000])[1], 1.25, "the larger of two draws is 1.33");
});

await t.test("the embedded proxy gets the exact delay, and Toxiproxy its own jitter", async (t) => {
  const delay = { ...NO_DELAY, latencyMs: 5, jitterMs: 0.3, isPerPacket: true };
  const attributes = (isEmbedded: boolean) =>
    delayToxics(delay, delay, isEmbedded)
      .filter(({ stream }) => stream === "upstream")
      .map(({ attributes }) => attributes);
  t.same(attributes(true), [
    { latency: 5, jitter: 0 },
    { lossPerMillion: 0, handshake: 0, jitterUs: 300 },
  ]);
  t.same(attributes(false), [{ latency: 6, jitter: 1 }]);
});
