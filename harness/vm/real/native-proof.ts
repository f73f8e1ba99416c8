/**
 * Sends a request file's setup and proof to a compose guest of Level 3 while its members still run
 * natively, where they take a fraction of the time. The host keeps the members running for as long
 * as `HOLD_FILE` exists (node/qemu/compose-boot.ts). If the requests then fail, here or in the VM,
 * chaos/run/compose/remote-run.ts starts the run again without this step.
 */
import { rmSync, writeFileSync } from "node:fs";
import { guestAddressOf, HOLD_FILE } from "../../guests/compose/manifest/layout.ts";
import { configuredGuestOf, isCheckpointed } from "../../guests/registry.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { guestEndpoint } from "../../workload/clients/guest-endpoint.ts";
import { relayedServices } from "../../workload/clients/service-relay.ts";
import { READY_MS } from "../../workload/readiness.ts";
import { realClock } from "../../workload/real-clock.ts";
import { traitsOf } from "../../workload/traits.ts";
import type { Nodes } from "./nodes.ts";
import type { RealOptions } from "./start-nodes.ts";

export interface NativeProof {
  /**
   * Call it when the members wait on this host. It then releases them.
   * @throws HarnessError BAD_REQUESTS, WORKLOAD_FAILED
   */
  run(host: string, bed: Nodes["bed"]): Promise<void>;
  /** Lets the members stop, now and in any later set-up. Idempotent. */
  release(): void;
}

/** Call it before the hosts start. Undefined if the run has no requests that can be sent natively. */
export function holdSetUp(spec: ClusterSpec, options: RealOptions): NativeProof | undefined {
  const { loadOfGuest, onProgress, signal } = options;
  const { client, ports = [], supervised } = configuredGuestOf(spec);
  const { requests } = traitsOf(loadOfGuest?.workload);
  if (!isCheckpointed(spec) || !supervised || !client || !requests) return undefined;
  const unverifiable = requests.unverifiableSetup();
  if (unverifiable !== undefined) {
    onProgress?.(`${unverifiable}: no request uses this reply, so the setup waits for the VM`);
    return undefined;
  }
  const release = (): void => rmSync(HOLD_FILE, { force: true });
  writeFileSync(HOLD_FILE, "");
  return {
    release,
    async run(host, bed) {
      const address = { address: guestAddressOf(host), port: ports[0] ?? 0 };
      const endpoint = guestEndpoint(address, client, (error) => bed.breakBy(error));
      const services = relayedServices(host);
      const load = requests.open({
        clock: realClock(() => bed.now()),
        target: { ...endpoint, services, deployment: { identity: bed.real } },
        options: loadOfGuest?.options,
        timeoutMs: client.application?.startMs,
        precedesRestart: true,
      });
      const close = (): void => load.close();
      signal?.addEventListener("abort", close);
      onProgress?.("testing the requests natively");
      loadOfGuest?.onSend();
      try {
        await load.prove(READY_MS, onProgress);
      } finally {
        signal?.removeEventListener("abort", close);
        close();
        release();
      }
    },
  };
}
