/** The fields of a Pod that the fake kubelet reads, and the environment and the address that it gives to a pod. */
import { join } from 'node:path';
import { root } from '../root.ts';

/** The arguments with which Node.js runs `torc` from this checkout. */
export const TORC_NODE_ARGS: readonly string[] = ['--conditions=torc-src', join(root, 'packages/cli/src/main.ts')];

export interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface Container {
  readonly command?: readonly string[];
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: {
      readonly fieldRef?: { readonly fieldPath: string };
      readonly secretKeyRef?: { readonly name: string; readonly key: string };
    };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly startupProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
}

export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: { readonly secretName: string };
  readonly configMap?: { readonly name: string };
  readonly downwardAPI?: {
    readonly items: readonly { readonly path: string; readonly fieldRef: { readonly fieldPath: string } }[];
  };
}

export interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly serviceAccountName: string;
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

/** Returns the variables of a container, except those that come from secrets. */
export function environmentOf(
  { env }: Container,
  { name: pod, namespace, zone = '' }: { readonly name: string; readonly namespace: string; readonly zone?: string },
): Record<string, string> {
  const fields: Readonly<Record<string, string>> = {
    'metadata.name': pod,
    'metadata.namespace': namespace,
    "metadata.labels['topology.kubernetes.io/zone']": zone,
  };
  const variables: Record<string, string> = {};
  for (const { name, value, valueFrom } of env) {
    const expanded = value?.replaceAll(/\$\((\w+)\)/g, (whole, earlier: string) => variables[earlier] ?? whole);
    const resolved = expanded ?? fields[valueFrom?.fieldRef?.fieldPath ?? ''];
    if (resolved !== undefined) variables[name] = resolved;
  }
  return variables;
}

/** Returns the files of a volume that exposes the pod's annotations. */
export function annotationFiles(
  { downwardAPI }: Volume,
  { annotations = {} }: Pick<Metadata, 'annotations'>,
): Record<string, string> {
  const textOf = (fieldPath: string): string => annotations[fieldPath.split("'")[1] ?? ''] ?? '';
  return Object.fromEntries(downwardAPI?.items.map(({ path, fieldRef }) => [path, textOf(fieldRef.fieldPath)]) ?? []);
}

/** Returns a distinct loopback address for each pod of the StatefulSet `torc`, and of one other. */
export function podAddress(name: string): string {
  return `127.0.${name.startsWith('torc-') ? 1 : 2}.${Number(name.slice(name.lastIndexOf('-') + 1)) + 1}`;
}
