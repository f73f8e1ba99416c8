/**
 * A faultline.yml of release 0.9.0 or earlier runs this path first. Its hosts cannot start from
 * this image. The last argument is the command that writes the file again.
 */
process.stderr.write(
  `An earlier release of Faultline wrote faultline.yml.\nWrite it again, which keeps the data: ${process.argv.at(-1)}\n`,
);
process.exitCode = 1;
