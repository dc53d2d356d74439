/**
 * Bundles the parts of the AWS SDK that backups use. Installed from npm, the SDK has thousands of files. The
 * bundle also pins the tested versions.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from '../root.ts';

const SOURCE = 'packages/cli/src/backup/s3/aws-sdk.ts';

/** Returns the code of the module that imports the SDK, with the SDK and its licences. */
export async function bundleAwsSdk(): Promise<string> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [SOURCE],
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    // Prefer the SDK's ES modules, because only they can be tree-shaken.
    mainFields: ['module', 'main'],
    conditions: ['module'],
    metafile: true,
    write: false,
  });
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs));
  const packages = inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  return `/*!\n${notices([...new Set(packages)].sort())}\n*/\n${outputFiles[0]?.text}`;
}

/** Lists the bundled packages, and each distinct licence text once. Some of AWS's packages have no licence file. */
function notices(folders: readonly string[]): string {
  const texts = new Set<string>();
  const names = folders.map((folder) => {
    const file = ['LICENSE', 'LICENSE.txt'].map((name) => join(root, folder, name)).find(existsSync);
    if (file !== undefined) texts.add(readFileSync(file, 'utf8').trim());
    const manifest = readFileSync(join(root, folder, 'package.json'), 'utf8');
    const { name, version, license } = JSON.parse(manifest) as Record<string, string>;
    return `${name} ${version} (${license})`;
  });
  return ['This file includes:', names.join('\n'), ...texts].join('\n\n');
}
