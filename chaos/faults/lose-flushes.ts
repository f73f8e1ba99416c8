import { defineFault } from "./fault.ts";
import { powerOff } from "./power-cycle.ts";
import { returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

/**
 * The disk acknowledges flushes but keeps the data in its cache. Healing power-cycles the host, so
 * parts of its copy revert to older data.
 */
export const loseFlushes = defineFault({
  name: "lose-flushes",
  needs: ["drives"],
  usesDevice: true,
  summary:
    "makes a disk acknowledge flushes without performing them; healing power-cycles the host",
  effect: {
    local:
      "writes stay in the host's write cache, of which SIGKILL leaves a random subset. A server loses them all",
    sim: "only a random subset of the affected writes survives the power cycle",
  },
  proves: "at least one flush was skipped",
  fields: { on: targetSchema },
  targets: A_HOST,
  impairs: itsTarget,
  damage: "silent",
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const disks = rig.brokenDisks;
    const before = disks.bitten(target);
    const at = await disks.set(target, { kind: "lost-flushes" });
    return {
      target,
      at,
      async heal() {
        await powerOff([target], rig);
        await disks.set(target, { kind: "none" });
        await comeBack();
      },
      proof() {
        const flushes = disks.bitten(target) - before;
        const why = `${flushes} flushes were acknowledged but skipped`;
        return { hasBitten: flushes > 0, why };
      },
    };
  },
});
