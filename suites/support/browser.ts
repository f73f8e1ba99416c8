/** Opens report files in the Chromium found on PATH. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

const MISSING = "Chromium is not on PATH";
const executablePath = ["chromium", "chromium-browser", "google-chrome"]
  .flatMap((name) => (process.env["PATH"] ?? "").split(delimiter).map((dir) => join(dir, name)))
  .find((path) => existsSync(path));

/** Options for `t.test`. With FAULTLINE_REQUIRE_TOOLS=1 a missing browser fails the test. */
export const NEEDS_BROWSER = {
  skip: executablePath === undefined && process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1" && MISSING,
  timeout: 120_000,
};

export function launchBrowser(): Promise<Browser> {
  if (executablePath === undefined) throw new Error(MISSING);
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
  ];
  return chromium.launch({ executablePath, args });
}

/** `problems` collects script errors, policy violations and requests for other resources. */
export async function openFile(
  browser: Browser,
  path: string,
  options: BrowserContextOptions = {},
): Promise<{ page: Page; problems: readonly string[] }> {
  const page = await browser.newPage(options);
  const url = pathToFileURL(path).href;
  const problems: string[] = [];
  page.on("pageerror", ({ message }) => problems.push(message));
  page.on("console", (message) => problems.push(message.text()));
  page.on("request", (request) => {
    if (request.url() !== url) problems.push(`requested ${request.url()}`);
  });
  await page.goto(url);
  return { page, problems };
}
