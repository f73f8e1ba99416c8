/** The first request must reach the cluster, and a server's error page is quoted as text. */
import t, { type Test } from "tap";
import { httpEndpoint } from "../../../../harness/workload/clients/http.ts";
import { awaitService } from "../../../../harness/workload/readiness.ts";
import { realClock } from "../../../../harness/workload/real-clock.ts";
import { RequestLoad } from "../../../../harness/workload/requests/load.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { endpointOf } from "../bench.ts";
import { BY_NUMBER, fileOf, LOGIN, PASSWORD, proved, Shop, shopWith } from "./shop.ts";

/** A shop outside the cluster, whose requests of one kind reach it a moment later. */
async function outside(t: Test, reaching: string) {
  const state = { skippedUs: 0, lastReplyAt: 0, isDue: false };
  const real = realClock(() => 1_000 * performance.now() + state.skippedUs);
  const shop = shopWith(({ line }, usual) => {
    if (line === reaching && line === "POST /login") state.lastReplyAt = real.now();
    else state.isDue ||= line === reaching;
    return usual() ?? null;
  });
  const lastReplyAt = (): number => {
    const known = state.lastReplyAt;
    state.skippedUs += 1e6;
    if (state.isDue) state.lastReplyAt = real.now();
    return known;
  };
  const port = await shop.listen(t);
  return { shop, port, clock: real, target: { ...endpointOf(port), lastReplyAt } };
}

async function prove(t: Test, reaching: string) {
  const { shop, port, clock, target } = await outside(t, reaching);
  const text = LOGIN.replace("POST", "# @expect status 404\nPOST") + fileOf(BY_NUMBER);
  const local = text.replaceAll("//cluster", `//127.0.0.1:${port}`);
  const load = new RequestLoad(parseRequestFile(local, "/a.http", { PASSWORD }), { clock, target });
  t.teardown(() => load.close());
  return { error: await load.prove(0).catch((error: unknown) => error), shop };
}

await t.test("a write that passes the cluster by is the only one", async (t) => {
  for (const reaching of ["nothing", "POST /login"]) {
    const { error, shop } = await prove(t, reaching);
    t.match(error, {
      code: "BAD_REQUESTS",
      message: /^a\.http:\d+: the first write succeeded, but the cluster saw no traffic/,
      hint: "http://cluster",
    });
    t.equal(shop.orders.length, 1);
  }
});

await t.test("an application outside may use the guest after its reply", async (t) => {
  t.equal((await prove(t, "POST /orders")).error, undefined);
});

await t.test("a URL as the workload must reach the cluster too", async (t) => {
  const start = async (reaching: string) => {
    const { port, clock, target } = await outside(t, reaching);
    const workload = `http://127.0.0.1:${port}/orders`;
    const http = httpEndpoint(new URL(workload), { method: "GET", body: "", status: 200 }, target);
    const readiness = { readyMs: 10_000, workload, isClosed: () => false };
    return awaitService(clock, [{ target: http }], readiness);
  };
  await t.rejects(start("nothing"), { code: "BAD_REQUESTS", hint: /http:\/\/cluster/ });
  await t.resolves(start("GET /orders"));
});

await t.test("a 5xx to the setup shows the page's text, and does not blame the URL", async (t) => {
  const head = `<head><style>${"p { margin: 0 } ".repeat(200)}</style></head>`;
  const page = `<!DOCTYPE html><html>${head}<body><h1>Redis refused</h1></body></html>`;
  const shop = Object.assign(new Shop(), { handle: () => [500, page] as const });
  await t.rejects(proved(t, shop, LOGIN + fileOf(BY_NUMBER), { skipsPauses: true }), {
    code: "WORKLOAD_FAILED",
    message: /the setup failed before any fault[\s\S]*\n< Redis refused$/,
    hint: /^The request reached a server/,
  });
});
