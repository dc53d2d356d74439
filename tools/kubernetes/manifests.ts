/** Generates the files in `packaging/kubernetes` from the Helm chart. */
import { CHART, helmOffline, MANIFEST_VALUES } from './chart.ts';

const GENERATED = '# Generated from packaging/helm by `npm run docs`. Edit a copy, or use the chart.\n';

const RING_HEADER = `# A ring of three to nine nodes with TLS and users. It needs the secret \`torc\`: docs/operating/kubernetes.md.
# Build packaging/docker/Dockerfile, push it to your own registry, and replace the image name below.
#
#   kubectl apply -f torc.yaml
#   kubectl scale statefulset/torc --replicas=3    # only the first time
`;

const BACKUP_HEADER = `# Backs up the ring of torc.yaml to S3 every night, verifies the backup, and keeps the newest seven. It needs a secret
# with these variables; add AWS_ENDPOINT_URL for storage other than Amazon S3:
#
#   kubectl create secret generic torc-backup --from-env-file=backup.env
#
#   LOCATION=s3://bucket/torc
#   TORC_USER=backup
#   TORC_PASSWORD=...
#   AWS_REGION=...
#   AWS_ACCESS_KEY_ID=...
#   AWS_SECRET_ACCESS_KEY=...
#
# To use a role instead, omit the last two, and bind the role to the service account torc-backup.
`;

const SECRET_HEADER = `# Template of the secret that torc.yaml mounts. Nodes do not start with these empty values;
# docs/operating/kubernetes.md shows how to create the real secret. Each additional pod needs its own certificate and key.
`;

/** Returns the text of each file, by its name. */
export async function generateManifests(): Promise<Readonly<Record<string, string>>> {
  const values = { plainManifest: true, backup: { enabled: true } };
  const output = await helmOffline(['template', 'torc', CHART, '--values', MANIFEST_VALUES], values);
  const documents = output.split(/^---\n/m).filter((text) => text.trim() !== '');
  const isBackup = (text: string): boolean => text.startsWith('# Source: torc/templates/backup.yaml');
  const ring = joined(documents.filter((text) => !isBackup(text)));
  return {
    'torc.yaml': `${GENERATED}#\n${RING_HEADER}${ring}`,
    'backup.yaml': `${GENERATED}#\n${BACKUP_HEADER}---\n${joined(documents.filter(isBackup))}`,
    'secret.yaml': `${GENERATED}#\n${SECRET_HEADER}${secretOf(ring)}`,
  };
}

/** Removes Helm's comments and the blank space that differs between its releases. */
function joined(documents: readonly string[]): string {
  const cleaned = documents.map((text) => text.replace(/^# Source: .*\n/, '').replaceAll(/ +$/gm, ''));
  return cleaned.map((text) => `${text.trim()}\n`).join('---\n');
}

/** An empty secret with every file that the three initial members read. */
function secretOf(ring: string): string {
  const files = [...ring.matchAll(/value: '?\/etc\/torc\/([^' ]+)/g)].map(([, file = '']) => file);
  const keys = [0, 1, 2].flatMap((pod) => files.map((file) => file.replace('$(TORC_NODE)', `torc-${pod}`)));
  const lines = [...new Set(keys)].toSorted().map((key) => `  ${key}: ''\n`);
  return `apiVersion: v1\nkind: Secret\nmetadata:\n  name: torc\nstringData:\n${lines.join('')}`;
}
