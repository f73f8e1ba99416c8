/** Turns the pool and VM flags of `up` into fields, which their schemas then validate. */
import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { indexOfVm } from "../../harness/systems/vm/vm-view.ts";
import { vmNamesOf } from "../../harness/systems/vm/vms.ts";
import { parseOptions } from "../plan/problems.ts";
import { vmEntries } from "../plan/vms.ts";

export interface PoolFlags {
  readonly hosts?: string;
  readonly hostMemory?: string;
  readonly tolerate?: string;
  /** `high:8,normal`: each VM's priority and, optionally, its memory in MiB. */
  readonly poolVms?: string;
}

export function poolOptionsOf(flags: PoolFlags): Readonly<Record<string, unknown>> {
  const { hosts, hostMemory: hostMemoryMiB, tolerate, poolVms } = flags;
  const vms = poolVms?.split(",").map((vm) => {
    const [priority, memoryMiB] = vm.trim().split(/:(.*)/);
    return { priority, memoryMiB };
  });
  const options = Object.entries({ hosts, hostMemoryMiB, tolerate, vms });
  return Object.fromEntries(options.filter(([, value]) => value !== undefined));
}

export interface VmFlags {
  readonly vms?: string;
  /** `vm2,vm3`, or `all`. */
  readonly unprotected?: string;
  /** `b.memoryMiB=8,b.processor=arm64` */
  readonly hardware?: string;
}

/** @throws HarnessError BAD_SCENARIO */
export function vmFieldsOf({ vms, unprotected, hardware }: VmFlags): object {
  return {
    ...(unprotected === undefined ? {} : { vms: withUnprotected(vms, unprotected) }),
    ...(hardware === undefined ? {} : { hardware: hardwareOf(hardware) }),
  };
}

function withUnprotected(count: string | undefined, names: string): readonly object[] {
  const vms = vmNamesOf(parseOptions(v.object(vmEntries), { vms: count }, "Write --vms 3."));
  const chosen = (names === "all" ? vms : names.split(",")).map((vm) =>
    indexOfVm(vm.trim(), { vms }),
  );
  return vms.map((_, index) => ({ protected: !chosen.includes(index) }));
}

function hardwareOf(settings: string): object {
  const hosts: Record<string, object> = {};
  for (const setting of settings.split(",")) {
    const [, host, field, value] = /^([ab])\.([a-zA-Z]+)=(.+)$/.exec(setting.trim()) ?? [];
    if (host === undefined || field === undefined) {
      throw new HarnessError("BAD_SCENARIO", `--hardware cannot read ${JSON.stringify(setting)}`, {
        hint: "Write b.memoryMiB=8,b.diskMiB=128,b.processor=arm64.",
      });
    }
    hosts[host] = { ...hosts[host], [field]: value };
  }
  return hosts;
}
