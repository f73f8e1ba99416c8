/** A shop on loopback that a test can damage, and a request file's load on it. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { buffer } from "node:stream/consumers";
import type { Test } from "tap";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { checkRequestFile } from "../../../../harness/check/durability/request-file.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import { storiesOf } from "../../../../harness/check/stories/stories.ts";
import { coverageOf } from "../../../../harness/check/writes/coverage.ts";
import { asRunEvent, type RunEvent } from "../../../../harness/record/events.ts";
import { parseHistoryLine } from "../../../../harness/record/parse.ts";
import type { Story } from "../../../../harness/record/story.ts";
import type { HistoryLine } from "../../../../harness/record/types.ts";
import type { Ending, Endpoint } from "../../../../harness/rig/connection.ts";
import { createRecorder } from "../../../../harness/workload/history/recorder.ts";
import { realClock } from "../../../../harness/workload/real-clock.ts";
import { RequestLoad, setupSentTo } from "../../../../harness/workload/requests/load.ts";
import type { SetupRecord } from "../../../../harness/workload/requests/sending/setup-record.ts";
import {
  parseRequestFile,
  type RequestFile,
} from "../../../../harness/workload/requests/syntax/file.ts";
import { bench, endpointOf } from "../bench.ts";

export const PASSWORD = "open sesame/42";
/** A read-back sends this many new writes, and checks them like those of the load. */
export const NEW_WRITES = 9;
/** Null drops the connection. */
export type Reply = readonly [status: number, body?: unknown, headers?: OutgoingHttpHeaders] | null;
type Request = Pick<IncomingMessage, "headers"> & { line: string; body: string; bytes: Buffer };

export class Shop {
  /** An order's number is its place here, so numbers are used again after a loss. */
  orders: string[] = [];
  readonly seen: Request[] = [];
  /** Replaces or changes a reply. */
  handle = (_request: Request, usual: () => Reply): Reply => usual();

  /** @returns the port */
  async listen(t: Test): Promise<number> {
    const server = createServer((request, response) => {
      void buffer(request).then((bytes) => {
        const line = `${request.method} ${request.url}`;
        const seen = { line, headers: request.headers, body: bytes.toString(), bytes };
        this.seen.push(seen);
        const [status, content = "", headers] = this.handle(seen, () => this.#reply(seen)) ?? [];
        const isRaw = typeof content === "string" || Buffer.isBuffer(content);
        if (status === undefined) response.destroy();
        else response.writeHead(status, headers).end(isRaw ? content : JSON.stringify(content));
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.teardown(() => server.close().closeAllConnections());
    return (server.address() as AddressInfo).port;
  }

  #reply({ line, body }: Request): Reply {
    if (line === "POST /orders") return [201, { number: this.orders.push(body) - 1 }];
    if (line === "GET /orders") return [200, this.orders.map((item) => ({ item }))];
    const item = this.orders[Number(line.split("/")[2])];
    return item === undefined ? [404] : [200, { item }];
  }
}

export const BY_NUMBER = "/orders/{{write.response.body.$.number}}";
export const LOGIN = "# @name setup\nPOST http://cluster/login\n\n{{$processEnv PASSWORD}}\n###\n";

export function fileOf(read: string, header = "A: b"): string {
  const write = `# @name write\nPOST http://cluster/orders\n${header}\n\ntea-{{id}}\n`;
  return `${write}###\n# @name read\nGET http://cluster${read}\n${header}\n`;
}

/** The file with the lines that these stories print, each above its request. Other lines come last. */
export function withLinesOf(stories: readonly Story[], file: string): string {
  const additions = stories.flatMap(({ allow, ignore = [], undone = [] }) => [
    ...(allow?.above.map((above) => ({ lines: [allow.line], above })) ?? []),
    ...ignore,
    ...undone,
  ]);
  return additions.reduce((text, { lines, above }) => {
    const name = above === "the write" ? "write\\S*" : above.split(" ")[0];
    const heading = new RegExp(`^(###|# @name) ${name}\n(# @[^\n]*\n)*|$(?!.)`, "ms");
    return text.replace(heading, (found) => {
      // An `@allow` holds for one read, and the other lines for the whole file.
      const isNew = (line: string) =>
        !(line.startsWith("# @allow") ? found : text).includes(`${line}\n`);
      return found + lines.flatMap((line) => (isNew(line) ? `${line}\n` : [])).join("");
    });
  }, file);
}

export function shopWith(handle: Shop["handle"]): Shop {
  return Object.assign(new Shop(), { handle });
}

interface Setting {
  /** Null for the product's default. */
  readonly drainMs?: number | null;
  readonly readyMs?: number;
  readonly probePeriodMs?: number;
  readonly earlierSetup?: SetupRecord;
  readonly precedesRestart?: boolean;
  /** Stands for a fresh copy of the system. */
  readonly copy?: Shop;
  /** The clock jumps over each pause of the load. */
  readonly skipsPauses?: boolean;
  readonly onSkip?: (ms: number) => void;
  /** An emulator runs the shop. Returns the time that it has taken so far, which the clock adds. */
  readonly emulatedMs?: () => number;
  /** The same, without an emulator. */
  readonly extraMs?: () => number;
  /** The shop has every host that the file names. */
  readonly hasServices?: boolean;
  /** Where COUNT and EXEC go. */
  readonly services?: Endpoint["services"];
  /** Hides the secrets of the system, as those of a compose file. */
  readonly redact?: (text: string) => string;
}

/** The load after its proof. */
export async function proved(t: Test, shop: Shop, text: string, setting: Setting = {}) {
  const { copy, services, redact = String, skipsPauses = false, readyMs = 0 } = setting;
  const startCopy = async () => {
    const port = await (copy ?? shop).listen(t);
    return { tunnel: () => connect(port, "127.0.0.1"), stop: async () => undefined };
  };
  const deployment = { identity: shop, redact, ...(copy && { startCopy }) };
  const port = await shop.listen(t);
  const tunnel = setting.hasServices && { tunnel: () => connect(port, "127.0.0.1") };
  const target = { ...endpointOf(port), ...tunnel, deployment, services };
  const file = parseRequestFile(text, "/a.http", { PASSWORD });
  const nextRun = () => startRun(t, file, target, setting);
  // Another process has its own copy of the file, and knows the deployment only by its setup.
  const inOtherProcess = () => {
    const earlierSetup = JSON.parse(JSON.stringify(setupSentTo(shop))) as SetupRecord;
    const unknown = { ...target, deployment: { identity: {} } };
    return startRun(t, parseRequestFile(text, "/a.http", { PASSWORD }), unknown, {
      earlierSetup,
      skipsPauses,
      readyMs,
    });
  };
  return { ...(await nextRun()), nextRun, inOtherProcess };
}

async function startRun(t: Test, file: RequestFile, target: Endpoint, setting: Setting) {
  const { drainMs = 20, readyMs = 0, skipsPauses = false, earlierSetup, emulatedMs } = setting;
  const { history, now } = bench();
  let skippedUs = 0;
  const clock = {
    ...realClock(() => now() + skippedUs + 1_000 * ((emulatedMs ?? setting.extraMs)?.() ?? 0)),
  };
  const recorder = createRecorder(history.write, clock.now);
  if (skipsPauses) {
    const real = { ...clock };
    clock.until = async (condition, deadline) => {
      // A long wait is for an event, and no pause.
      if (deadline - clock.now() > 10_000_000) return real.until(condition, deadline);
      const pauseUs = Math.max(0, Math.ceil(deadline - clock.now()));
      setting.onSkip?.(pauseUs / 1_000);
      skippedUs += pauseUs;
      return false;
    };
  }
  const options = drainMs === null ? {} : { drainMs };
  const { precedesRestart = false, probePeriodMs } = setting;
  const own = { options, earlierSetup, precedesRestart, warmsEmulator: emulatedMs !== undefined };
  const load = new RequestLoad(file, { clock, target, recorder, probePeriodMs, ...own });
  const session = load.endpoint(target).dial({ timeoutMs: 30_000 });
  t.teardown(() => load.close());
  t.teardown(() => session.close());
  const progress: string[] = [];
  await load.prove(readyMs, (line) => progress.push(line));
  const isPurpose = (line: string) => /^read\S* \(/.test(line);
  const purposes = progress.filter(isPurpose);
  progress.splice(0, progress.length, ...progress.filter((line) => !isPurpose(line)));
  const write = () =>
    new Promise<Ending>((done) => recorder.slot().start(load.choose(), session, done));
  const events: RunEvent[] = [];
  const provedUs = skippedUs;
  return {
    load,
    close(): void {
      session.close();
      load.close();
    },
    /** Records a fault at this moment. */
    fault(): void {
      const at = clock.now();
      const fields = { state: "injected", fault: "kill", target: "a", atInjectUs: at };
      events.push(asRunEvent({ at, source: "harness", what: "fault", ...fields }));
    },
    target,
    history,
    progress,
    /** What the proof says that each read will check. */
    purposes,
    events,
    skip(ms: number): void {
      skippedUs += 1_000 * ms;
    },
    nowMs: () => clock.now() / 1_000,
    /** Since the proof. */
    skippedMs: () => (skippedUs - provedUs) / 1_000,
    async write(count: number): Promise<readonly Ending[]> {
      const endings: Ending[] = [];
      while (endings.length < count) endings.push(await write());
      return endings;
    },
    /** Each check as `verdict: why`. */
    async judge() {
      await load.finishRetries(clock.now() + 600_000_000);
      await load.readBack(recorder.slot(), (line) => progress.push(line));
      return checksOf(history.lines, events);
    },
  };
}

function checksOf(lines: readonly HistoryLine[], events: readonly RunEvent[]) {
  // Only what survives the history's file may decide.
  const stored = lines.map((line) => parseHistoryLine(JSON.parse(JSON.stringify(line))));
  const operations = operationsOf(stored.flatMap((line) => (line.ok ? line.value : [])));
  const { check, lost } = checkDurability(operations, events);
  const checks = checkRequestFile(operations, events);
  const names = ["duplicates", "reads", "atomicity", "consistency", "retries"];
  const [duplicates, reads, atomicity, consistency, retries] = names.map((name) => {
    const found = checks.find((one) => one.name === name);
    return found && `${found.verdict}: ${found.why}`;
  });
  const durability = `${check.verdict}: ${check.why}`;
  return {
    lost: lost.acknowledged,
    oldestMs: lost.oldestMs,
    stories: storiesOf(operations, events, [check, ...checks]),
    coverage: coverageOf(operations),
    code: check.code,
    durability,
    duplicates,
    reads,
    atomicity,
    consistency,
    retries,
  };
}
