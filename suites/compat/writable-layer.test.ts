/** A boot drops a member's writable layer if its digest differs, so no upgrade may change that. */
import t from "tap";
import type { HostedMember } from "../../harness/guests/compose/prepare/member.ts";
import { storageScriptOf } from "../../harness/guests/compose/prepare/storage.ts";

const MEMBER = {
  name: "db",
  root: "/roots/whole/0a",
  invocation: {
    command: ["redis-server"],
    environment: new Map(Object.entries({ B: "2", A: "1" })),
  },
  folder: "/data",
  identity: { uid: 999, gid: 998 },
  hostname: "db",
  mounts: [],
  limits: { nofile: { soft: 1_024, hard: 4_096 } },
} as unknown as HostedMember;
const DIGEST_OF_114A130D = "651dd23aa7714c48";

await t.test("a member keeps its writable layer until its own settings change", async (t) => {
  t.match(storageScriptOf([MEMBER]), `'layer' 'db' '${DIGEST_OF_114A130D}'`);
  t.notMatch(storageScriptOf([{ ...MEMBER, folder: "/" }]), DIGEST_OF_114A130D);
});
