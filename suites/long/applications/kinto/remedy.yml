services:
  kinto:
    volumes: ["./sync-uploads.py:/opt/kinto/usercustomize.py:ro"]
