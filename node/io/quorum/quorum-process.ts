/**
 * The main function of a quorum service, which decides which host may continue when the two lose
 * contact. `runQuorum` connects the service's state machine to its store file and to the hosts.
 */
import { unreachable } from "../../core/invariant.ts";
import {
  createQuorumService,
  type QuorumEffect,
  type QuorumEvent,
} from "../../core/quorum/service.ts";
import type { QuorumFile } from "../../ports/process-file.ts";
import { encodeQuorumAnswer, parseQuorumRequest } from "../../wire/quorum.ts";
import type { RoleOptions, RunningRole } from "../shared/control/running-process.ts";
import { acceptHosts } from "../shared/net/host-acceptor.ts";
import { startTicker } from "../shared/process/ticker.ts";
import { openQuorumStore } from "./quorum-store.ts";

/** The service has no timers. This one only measures the event loop's lag. */
const LAG_PERIOD_MS = 20;

/** Returns once the store is open and the address bound. */
export async function runQuorum(options: RoleOptions<QuorumFile>): Promise<RunningRole> {
  const { file, self, reporter } = options;
  const { cluster, service, confirmAfterRestart } = file;
  const store = openQuorumStore(file.storeFile, { cluster, service });
  let { records } = store;
  const { instance } = store;
  const core = createQuorumService({ cluster, service, instance, records, confirmAfterRestart });
  // The store is written synchronously: a grant waits for its fsync, and nothing overtakes it.
  const queue: QuorumEvent[] = [];
  const dispatch = (event: QuorumEvent): void => {
    if (queue.push(event) > 1) return;
    for (const next of queue) for (const effect of core.step(next)) perform(effect);
    queue.length = 0;
  };
  const perform = (effect: QuorumEffect): void => {
    switch (effect.kind) {
      case "send":
        send(effect.conn, encodeQuorumAnswer(effect.frame));
        return;
      case "persist":
        store.persist(effect.records);
        ({ records } = effect);
        queue.push({ kind: "persisted", token: effect.token });
        return;
      case "note":
        reporter.event(effect.what, { ...effect.fields });
        return;
      default:
        unreachable(effect);
    }
  };
  const send = await acceptHosts({
    endpoint: file.listen,
    self,
    reporter,
    parse: parseQuorumRequest,
    up: (conn, host) => dispatch({ kind: "connected", conn, host }),
    down: (conn) => dispatch({ kind: "closed", conn }),
    frame: (conn, frame) => dispatch({ kind: "frame", conn, frame }),
  });
  const readLag = startTicker(LAG_PERIOD_MS);
  return {
    status: () => ({ service, instance, records, lag: readLag(), marks: reporter.marks() }),
  };
}
