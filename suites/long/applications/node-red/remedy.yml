services:
  editor:
    environment: { NODE_OPTIONS: --require=/sync-renames.cjs }
    volumes: ["./sync-renames.cjs:/sync-renames.cjs:ro"]
