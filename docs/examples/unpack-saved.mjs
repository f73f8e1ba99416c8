// Turns the volume that a replaced site saved into a sparse raw image.
// Usage: node unpack-saved.mjs <host>.disk.saved-epoch-<n> <new image>
import { open } from "node:fs/promises";

const BLOCK_SIZE = 4096;

async function unpack(savedPath, imagePath) {
  const saved = await open(savedPath);
  let image = null;
  for await (const line of saved.readLines()) {
    const { format, page, volume, lba, isBad, data } = JSON.parse(line);
    if (image === null) {
      if (format !== 1) break;
      image = await open(imagePath, "wx", 0o600);
      await image.truncate(page.volumes[0].blocks * BLOCK_SIZE);
    } else if (volume === 0) {
      const block = Buffer.from(data, "base64");
      if (isBad) fail(`block ${lba} was corrupt when it was saved, and is copied as it is`);
      await image.write(block, 0, BLOCK_SIZE, lba * BLOCK_SIZE);
    }
  }
  if (image === null) fail(`${savedPath} is not a saved volume`);
  await image?.close();
}

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exitCode = 1;
}

const paths = process.argv.slice(2);
if (paths.length === 2) await unpack(...paths).catch(({ message }) => fail(message));
else fail("usage: node unpack-saved.mjs <saved volume> <new image>");
