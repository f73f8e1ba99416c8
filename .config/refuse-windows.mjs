/** The tests and static checks start POSIX programs, and read paths with forward slashes. */
export function refuseWindows(command) {
  if (process.platform !== "win32") return;
  console.error(`${command} needs the POSIX tools of Linux or macOS. On Windows, use WSL 2.`);
  process.exit(1);
}
