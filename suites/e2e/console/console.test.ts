/** The console in Chromium, against a real cluster. */
import { once } from "node:events";
import { type IncomingMessage, type RequestOptions, request } from "node:http";
import { join } from "node:path";
import t, { type Test } from "tap";
import { WebSocket } from "ws";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import { PROTOCOL, UNAUTHORIZED } from "../../../reports/console/view.ts";
import { NEEDS_BROWSER } from "../../support/browser.ts";
import {
  becomes,
  button,
  card,
  type OpenConsole,
  openConsole,
  shows,
} from "../../support/console.ts";

await t.test("the web console", NEEDS_BROWSER, async (t) => {
  // Chromium competes for the cores, which must not cause a failover.
  const opened = await openConsole(t, "--failure-timeout 1s");
  const { page, problems, up, url } = opened;
  await t.test("refuses other pages and missing tokens", (t) => refusals(t, opened));
  await t.test("kills a host, shows the failover and heals", (t) => failover(t, opened));

  await page.setViewportSize({ width: 390, height: 800 });
  t.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, "it fits a phone");
  t.strictSame(problems, []);
  t.notMatch(page.url(), "token", "the token leaves the address bar");

  await page.goto(url.replace(/=\w+$/, "=wrong"));
  t.match(await page.getByRole("alert").innerText(), "needs a valid token");
  await page.goto(url);
  t.ok(await becomes(page, "healthy"));
  await up.stop();
  t.match(await page.getByRole("alert").innerText(), "The cluster has stopped");
  t.match(await page.locator(".log li").first().innerText(), "The cluster stopped");
  t.equal(await button(page, "Kill host b").count(), 0);
});

async function failover(t: Test, { page, cwd }: OpenConsole): Promise<void> {
  await shows(page, "vm1", "on host a");
  await card(page, /write latency[\d.]+ ms/);
  await button(page, "Kill host a").click();
  t.match(await page.getByRole("dialog").innerText(), "Kill host a?");
  await page.keyboard.press("Escape");
  const { faults } = await new ClusterClient(join(cwd, ".faultline")).ask("status", {});
  t.strictSame(faults, [], "neither a cancelled nor a refused request changed anything");

  for (const key of ["Enter", "Tab", "Enter"]) await page.keyboard.press(key);
  t.ok(await shows(page, "host a", "down"));
  t.ok(await shows(page, "vm1", /not redundant.*on host b/));
  t.ok(await shows(page, "Alerts", "kill-host of a"));
  t.notMatch(await shows(page, "Alerts", "Click Heal all."), "faultline heal");
  const label = await page.locator("label", { hasText: "Protocol detail" }).boundingBox();
  t.ok(label !== null && label.height < 30, "the checkbox and its label share one line");
  t.ok(await card(page, /^last incident[\d,]+ mswithout a reply after kill-host of a/));
  t.ok(await page.getByLabel(/Marked: .*kill-host of a/).boundingBox());
  t.ok(await card(page, /^divergence[1-9]/), "the console's writes reach only host b");
  t.ok(await page.getByLabel(/Divergence in the last minute: up to [1-9]/).boundingBox());
  // The focus is still on the same button, which now starts the host.
  await page.keyboard.press("Enter");
  t.ok(await card(page, /redundant VMs1 of 1/));
  t.ok(await card(page, /^divergence0 blocks.*redundancy (after|lost \d+ times)/));
  t.ok(await becomes(page, "healthy"));
}

async function refusals(t: Test, { url }: OpenConsole): Promise<void> {
  const { origin, hash } = new URL(url);
  const token = hash.replace("#token=", "");
  const http = async (options: RequestOptions): Promise<IncomingMessage> => {
    const [response] = (await once(request(origin, options).end(), "response")) as [
      IncomingMessage,
    ];
    return response.resume();
  };
  t.match((await http({})).headers["content-security-policy"], /^default-src 'none'(?!.*unsafe)/);
  t.match(await http({ headers: { host: "other.invalid" } }), { statusCode: 403 });
  t.match(await http({ method: "POST" }), { statusCode: 405 });
  t.match(await http({ path: "/../host.js" }), { statusCode: 404 });

  const kill = { op: "fault", fields: { fault: "kill-host", on: "b" }, forMs: null };
  const send = async (tokens: string[], headers: Record<string, string>, asked: object = kill) => {
    const socket = new WebSocket(origin, [PROTOCOL, ...tokens], { headers });
    socket.on("open", () => socket.send(JSON.stringify({ title: "", request: asked })));
    return Number((await once(socket, "close"))[0]);
  };
  t.equal(await send([], { origin }), UNAUTHORIZED);
  t.equal(await send(["0".repeat(token.length)], { origin }), UNAUTHORIZED);
  await t.rejects(send([token], {}), /403/);
  await t.rejects(send([token], { origin: "http://127.0.0.1:1" }), /403/);
  await t.rejects(send([token], { origin: "http://other.invalid", host: "other.invalid" }), /403/);
  t.equal(await send([token], { origin }, { op: "down" }), 1008, "only the page's own requests");
}
