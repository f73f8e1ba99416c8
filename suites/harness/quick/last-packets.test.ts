/** Which changes of a link make the bed drop the bytes in its proxy, after a process has ended. */
import t from "tap";
import type { AddressPlan } from "../../../harness/bed/local/address-plan.ts";
import { LocalLinks } from "../../../harness/bed/local/local-links.ts";
import type { LinkControl } from "../../../harness/bed/proxy/proxy-links.ts";
import type { Geography } from "../../../harness/rig/rig.ts";

const IDS = ["link"];
const nothing = async (): Promise<void> => undefined;

/** Whether `act` makes the proxy of a link from s1 to s2 close its connections. */
async function drops(channel: string, act: (links: LocalLinks) => unknown): Promise<boolean> {
  const cuts: string[] = [];
  const cut: LinkControl["cut"] = async (_name, kind) => void cuts.push(kind);
  const proxy = { cut, mend: nothing, delay: nothing } as unknown as LinkControl;
  const listen = { address: "127.1.0.1", port: 1 };
  const link = { id: "link", dialler: "s1", listener: "s2", channel, listen, delayMs: 0 };
  const topology = { hosts: ["a", "b"], switches: ["s1", "s2"], services: ["q1"] };
  const links = new LocalLinks(
    { links: [link], topology } as unknown as AddressPlan,
    { linkDelayMs: 0 } as Geography,
    { now: () => 0, wake: () => undefined, proxy: () => proxy },
    { probe: async () => "closed", roundTrips: async () => [] },
  );
  await act(links);
  await links.mend(IDS);
  links.close();
  return cuts.includes("refuse");
}

const endsInJam = (process: string) => async (links: LocalLinks) => {
  await links.cut(IDS, "jam", "forward");
  links.noteEnd(process);
};

const endsBeforeJam = (latencyMs: number) => async (links: LocalLinks) => {
  await links.delay(IDS, { latencyMs, jitterMs: 0, rateKBps: 0 }, "forward");
  links.noteEnd("s1");
  await links.cut(IDS, "jam", "forward");
};

t.ok(await drops("lan", endsInJam("s1")), "the sender ends during a jam");
t.notOk(await drops("lan", endsInJam("s2")), "control: the receiver does");
t.ok(await drops("trunk", endsInJam("a")), "a host ends during a jam of the trunk");
t.notOk(await drops("trunk", endsInJam("q1")), "control: a quorum service does");
t.notOk(await drops("lan", endsInJam("a")), "control: the link relays nothing");
t.ok(await drops("lan", endsBeforeJam(600_000)), "a jam catches the sender's last packets");
t.notOk(await drops("lan", endsBeforeJam(0)), "control: they have arrived");
