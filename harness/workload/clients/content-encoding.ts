/** Decompresses the body of an HTTP reply. */
import { brotliDecompressSync, unzipSync } from "node:zlib";
import { Decompress } from "fzstd";

/**
 * @param encodings the header `Content-Encoding`, which lists them in the order of their use
 * @throws Error for an unknown encoding, corrupt data, or a result of more than `maxBytes`
 */
export function decoded(body: Buffer, encodings: string, maxBytes: number): Buffer {
  const names = encodings.toLowerCase().match(/[\w-]+/g) ?? [];
  return [...names].reduceRight((bytes, name) => decode(bytes, name, maxBytes), body);
}

function decode(bytes: Buffer, encoding: string, maxOutputLength: number): Buffer {
  if (encoding === "identity" || encoding === "none") return bytes;
  if (encoding === "br") return brotliDecompressSync(bytes, { maxOutputLength });
  if (encoding === "zstd") return zstdDecompress(bytes, maxOutputLength);
  if (["gzip", "x-gzip", "deflate"].includes(encoding))
    return unzipSync(bytes, { maxOutputLength });
  throw new Error(`the reply has the unknown encoding ${encoding}`);
}

/** Node has zstd only from version 22.15 on. */
function zstdDecompress(bytes: Buffer, maxBytes: number): Buffer {
  const chunks: Buffer[] = [];
  let size = 0;
  const stream = new Decompress((chunk) => {
    size += chunk.length;
    if (size > maxBytes) throw new Error("the decompressed reply is too large");
    chunks.push(Buffer.from(chunk));
  });
  stream.push(bytes, true);
  return Buffer.concat(chunks);
}
