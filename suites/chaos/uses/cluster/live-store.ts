/** A live cluster's write check on a mock application. The test moves the clock. */
import type { Test } from "tap";
import { WriteCheck } from "../../../../chaos/uses/cluster/writes/write-check.ts";
import type { WriteFigures } from "../../../../harness/record/incidents.ts";
import type { Clock, Ending } from "../../../../harness/rig/connection.ts";
import { realClock } from "../../../../harness/workload/real-clock.ts";
import { DRAIN_MS } from "../../../../harness/workload/requests/sending/drain.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { endpointOf } from "../../../harness/workload/bench.ts";
import { type Shop, shopWith } from "../../../harness/workload/requests/shop.ts";
import type { Store } from "../../../harness/workload/requests/store.ts";
import { waitFor } from "../../../support/command.ts";

export function shopOf(store: Store): Shop {
  return shopWith(({ line }) => {
    const id = /\d{10}/.exec(line)?.[0] ?? "";
    store.work();
    if (line.startsWith("GET") || id === "") return store.read(id, line);
    store.ids.push(id);
    const reply = (store.next.shift() ?? store.write)(id, line);
    return reply === undefined ? [201] : reply;
  });
}

export function servicesOf(store: Store) {
  const run = async () => {
    if (store.isDown) return { error: "db does not run" };
    store.work();
    const lines = Object.entries(store.tables).flatMap(([name, rows]) => [
      ["db", null, name, 0, {}],
      ...rows.map((row) => ["db", null, name, row]),
    ]);
    const text = lines.map((line) => JSON.stringify(line)).join("\n");
    return { status: 0, stdout: Buffer.from(text), stderr: "" };
  };
  return { run, inspect: async () => ({ kind: "absent" }) as const };
}

/** The check after its proof and 20 writes, unless `skipsProof`. */
export async function live(t: Test, shop: Shop, text: string, store?: Store, skipsProof = false) {
  let nowUs = 0;
  const clock: Clock = {
    ...realClock(() => nowUs),
    async until(_condition, deadline) {
      nowUs = Math.max(nowUs, deadline);
      return false;
    },
  };
  if (store !== undefined) store.nowMs = () => nowUs / 1_000;
  const target = { ...endpointOf(await shop.listen(t)), services: store && servicesOf(store) };
  const file = parseRequestFile(text, "/a.http", {});
  const figures = new Map<string, WriteFigures>();
  let reports = 0;
  const check = new WriteCheck(
    { file, clock, target, services: ["db"], isEmulated: false },
    {
      onFigures(incident, found) {
        figures.set(incident, found);
        reports += 1;
      },
      onHiddenOutage: () => undefined,
    },
  );
  const session = check.dial();
  t.teardown(() => session.close());
  const write = async (count = 1): Promise<void> => {
    for (let sent = 0; sent < count; sent += 1)
      await new Promise<Ending>((done) => session.invoke("touch", [], done));
  };
  const skip = (ms: number): void => {
    nowUs += 1_000 * ms;
  };
  /** Sends a write after this time, and waits for the reading that it starts. */
  const readAfter = async (ms: number): Promise<void> => {
    const before = reports;
    skip(ms);
    await write();
    await waitFor(() => reports > before);
  };
  /** Ends the incident, and waits until its figures are final. */
  const settle = async (incident = "first"): Promise<WriteFigures | undefined> => {
    check.follow(undefined);
    if (figures.get(incident)?.state === "pending") await readAfter(2_000);
    while (figures.get(incident)?.state === "waiting") await readAfter(DRAIN_MS / 2);
    return figures.get(incident);
  };
  if (!skipsProof) {
    await write();
    await waitFor(() => check.status().state !== "testing");
    await write(20);
  }
  return { check, figures, write, skip, readAfter, settle };
}
