# The form of the secret that torc.yaml mounts. With these empty values no node starts: docs/operating/services.md
# makes the real one from files. Each further pod needs its own certificate and key.
apiVersion: v1
kind: Secret
metadata:
  name: torc
stringData:
  users.acl: ''
  ca.crt: ''
  torc-0.crt: ''
  torc-0.key: ''
  torc-1.crt: ''
  torc-1.key: ''
  torc-2.crt: ''
  torc-2.key: ''
