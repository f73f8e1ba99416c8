/**
 * Counts the assertions in TAP text. The point that closes a subtest counts only if it fails while
 * nothing in it did (a timeout or a crash). A file without tests fails, and one that skips
 * all of them has no pass.
 */
import { Parser } from "tap-parser";
import { stringify } from "yaml";

/** @param print gets each skip, and each failure with its diagnostics */
export function countTap(text, print) {
  const total = { passed: 0, failed: 0, skipped: 0 };
  const fail = (name, diag) => {
    total.failed += 1;
    print(`not ok - ${name}${diag ? `\n${stringify(diag).replace(/^/gm, "    ")}` : ""}`);
  };
  const skipTest = (name, reason) => {
    total.skipped += 1;
    print(`skipped - ${name}: ${reason}`);
  };
  const listen = (parser) => {
    let before = { ...total };
    parser.on("child", listen);
    parser.on("assert", ({ ok, skip, todo, fullname, diag }) => {
      const hasFailures = total.failed > before.failed;
      const hasPoints = total.passed + total.skipped > before.passed + before.skipped;
      if (skip === "no tests found") fail(`${fullname} has no tests`);
      else if (skip || todo) skipTest(fullname, skip || todo);
      else if (!ok && !hasFailures) fail(fullname, diag);
      else if (!hasFailures && !hasPoints) total.passed += 1;
      before = { ...total };
    });
  };
  const parser = new Parser();
  listen(parser);
  parser.end(text);
  return total;
}
