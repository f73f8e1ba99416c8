storage: /packages
listen: 0.0.0.0:4873
packages:
  "**":
    access: $anonymous
    publish: $anonymous
log:
  type: stdout
  level: error
