/** A live cluster says what it has not checked, and blames no write that is only late. */
import t from "tap";
import { addSecret } from "../../../../../harness/support/secrets.ts";
import { factText } from "../../../../../reports/model/fact.ts";
import { writeFacts } from "../../../../../reports/model/lost-writes.ts";
import { COUNTED, Store } from "../../../../harness/workload/requests/store.ts";
import { waitFor } from "../../../../support/command.ts";
import { live, shopOf } from "../live-store.ts";

await t.test("a table without ids is named, and leaves half-done writes open", async (t) => {
  const store = new Store();
  const { check, settle } = await live(t, shopOf(store), COUNTED, store);
  t.same(check.status().notes, ["lines holds no id, so it is not checked"]);
  check.follow("first");
  const writes = await settle();
  t.has(writes, { lost: 0, halfDone: null, unchecked: ["lines"] });
  t.match(writes && factText(writeFacts({ writes })[0]), "in orders; not checked: lines");
});

await t.test("the wait for a queue starts again after another outage", async (t) => {
  let delayMs = 0;
  const store = new Store((own, id) => own.after(delayMs, () => own.insert("mails", { id })));
  const { check, settle, write, skip, readAfter } = await live(t, shopOf(store), COUNTED, store);
  delayMs = 100_000;
  await write(2);
  delayMs = 0;
  check.follow("first");
  await readAfter(2_000);
  check.follow("second");
  skip(80_000);
  await readAfter(2_000);
  t.has(await settle("first"), { state: "checked", lost: 0 });
});

await t.test("a job that has not run again loses no write", async (t) => {
  const store = new Store((own, id) => own.insert("orders", { id }));
  const { check, settle, write } = await live(t, shopOf(store), COUNTED, store);
  for (const id of store.ids) store.insert("mails", { id });
  await write(3);
  check.follow("first");
  t.match(await settle(), { state: "not-checked", lost: null, why: /^mails: only old writes/ });
  store.rows("orders").pop();
  check.follow("second");
  t.has(await settle("second"), { lost: 1 }, "a loss in another table still counts");
});

await t.test("a proof that has failed shows no secret, and is repeated", async (t) => {
  const store = new Store((own, id) => own.insert("orders", { id }));
  addSecret("does not run");
  store.isDown = true;
  const { check, write, skip } = await live(t, shopOf(store), COUNTED, store);
  t.match(check.status(), { state: "not-checked", notes: [/has failed: .*\[secret\]/] });
  store.isDown = false;
  skip(60_000);
  await write();
  await waitFor(() => check.status().state === "ready");
});
