/** Measures how soon a small VM image serves at each level, and the segments of parallel uploads. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Cluster } from "../../../chaos/index.ts";
import { summarize } from "../../../harness/check/shared/stats.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import { SEGMENT_BYTES } from "../../../node/qemu/network/frames.ts";
import { addressOf, startVm } from "../../support/vm-cluster.ts";
import { buildRedisImage, buildShellImage } from "../../support/vm-image.ts";
import type { Bench } from "./bench.ts";
import { ratioRow } from "./checkpoints.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const UPLOADS = 16;
const UPLOAD_BYTES = 192_000;

/** From the start of the cluster, so it includes the copy of the image. */
async function startMsOf(image: string, level: 2 | 3): Promise<number> {
  const cluster = await startVm(image, { level });
  const served = eventsNamed(cluster.events(), "vm").find(({ state }) => state === "announced");
  await cluster.close();
  return (served?.at ?? Number.NaN) / 1_000;
}

/** Every TCP segment that the guest's kernel has received. */
async function segmentsIn(cluster: Cluster): Promise<number> {
  const command = "awk '/^Tcp: [0-9]/ { print $11 }' /proc/net/snmp\n";
  return Number.parseInt(await text(connect(addressOf(cluster)).end(command)), 10);
}

async function uploadRow(image: string): Promise<Row> {
  const cluster = await startVm(image, { options: { client: "tcp://vm:23", memoryMB: 128 } });
  try {
    const sockets: Socket[] = [];
    while (sockets.length < UPLOADS) {
      const socket = connect(addressOf(cluster));
      socket.write("echo; exec wc -c\n");
      await once(socket, "readable");
      sockets.push(socket);
    }
    const before = await segmentsIn(cluster);
    const counts = await Promise.all(
      sockets.map((socket) => text(socket.end(Buffer.alloc(UPLOAD_BYTES)))),
    );
    const received = (await segmentsIn(cluster)) - before;
    const needed = UPLOADS * Math.ceil(UPLOAD_BYTES / SEGMENT_BYTES);
    const isWhole = counts.every((count) => Number(count) === UPLOAD_BYTES);
    return fact(
      `Segments of ${UPLOADS} parallel uploads at Level 3, against those that their data needs`,
      `${(received / needed).toFixed(2)} × (${received} and ${needed})`,
      { target: "≤ 1.2 ×", isMet: isWhole && received <= 1.2 * needed },
    );
  } finally {
    await cluster.close();
  }
}

export function images(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const image = join(folder, "redis.qcow2");
    await buildRedisImage(folder, image);
    const times: Record<2 | 3, number[]> = { 2: [], 3: [] };
    for (let round = 1; round <= bench.count(1, 5); round += 1)
      for (const level of [2, 3] as const) times[level].push(await startMsOf(image, level));
    const medianAt = (level: 2 | 3): number => summarize(times[level]).p50 ?? Number.NaN;
    return [
      ratioRow("Start until it serves, Level 3 against Level 2", medianAt(3), medianAt(2), 1.3),
      await uploadRow(await buildShellImage(folder)),
    ];
  });
}
