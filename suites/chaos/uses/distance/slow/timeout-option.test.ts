/** `faultline limits --failure-timeout` sets the timeout option of etcd, Redis or PostgreSQL. */
import t from "tap";
import { settingsOf } from "../../../../../chaos/uses/distance/question/settings.ts";

const flags = { distance: "365km", failureTimeout: "1.5s" };

await t.test("--failure-timeout sets a server's own timeout", (t) => {
  const names = { etcd: "electionMs", "redis-sentinel": "downAfterMs", postgres: "promoteAfterMs" };
  for (const [system, name] of Object.entries(names))
    t.match(JSON.stringify(settingsOf({ ...flags, system })), `"${name}":1500`, system);
  const both = { ...flags, system: "etcd", option: { electionMs: "900" } };
  t.throws(() => settingsOf(both), /--failure-timeout/, "it is refused beside that option");
  t.end();
});
