/** Starts `faultline up --console` and drives its page. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import type { Test } from "tap";
import { launchBrowser } from "./browser.ts";
import { faultline, type Running } from "./command.ts";

export interface OpenConsole {
  readonly cwd: string;
  readonly up: Running;
  readonly url: string;
  readonly page: Page;
  /** Script errors and policy violations. */
  readonly problems: readonly string[];
}

export async function openConsole(t: Test, flags = ""): Promise<OpenConsole> {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-console-"));
  const browser = await launchBrowser();
  const up = faultline(`up --console ${flags}`.trim(), cwd);
  t.teardown(async () => {
    await Promise.all([browser.close(), up.stop()]);
    rmSync(cwd, { recursive: true });
  });
  const page = await browser.newPage();
  const problems: string[] = [];
  page.on("pageerror", ({ message }) => problems.push(message));
  page.on("console", (message) => problems.push(message.text()));
  const url = await up.prints(/http:\S+#token=\w+/);
  await page.goto(url);
  return { cwd, up, url, page, problems };
}

export function button(page: Page, name: string): Locator {
  return page.getByRole("button", { name, exact: true });
}

/** Clicks a destructive action and confirms it. */
export async function confirm(page: Page, name: string): Promise<void> {
  await button(page, name).click();
  await page.locator("dialog .danger").click();
}

/** Waits until the panel or row with this label shows the text, and returns all its text. */
export function shows(page: Page, label: string, hasText: string | RegExp): Promise<string> {
  return page.getByLabel(label, { exact: true }).filter({ hasText }).innerText();
}

export function card(page: Page, hasText: RegExp): Promise<string> {
  return page.locator(".cards > div", { hasText }).innerText();
}

/** A cluster without problems also counts as healthy while it reports a past stall. */
export function becomes(page: Page, state: string): Promise<string> {
  const hasText = state === "healthy" ? /healthy|machine busy|host stalled/ : state;
  return page.locator("h1", { hasText }).innerText();
}
