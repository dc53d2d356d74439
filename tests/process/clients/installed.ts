/** Installs the client test programs of one language, with their pinned libraries, on first use. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { dependencyFolder, installDependencyOnce } from '@torc/testkit/install-once';
import { PYTHON } from '@torc/testkit/python-environment';

const LIMIT_MS = 600_000;
const MAVEN = { needs: 'Java 25, Maven 3.10 and Maven Central', steps: ['mvn --quiet --batch-mode'] } as const;
const PIP_INSTALL = 'venv/bin/python -m pip install --quiet --no-compile -r requirements.txt';

const LANGUAGES = {
  node: { needs: 'npm and its registry', steps: ['npm ci --prefix . --ignore-scripts --no-audit --no-fund'] },
  python: { needs: `${PYTHON} and PyPI`, steps: [`${PYTHON} -m venv venv`, PIP_INSTALL] },
  // langchain-redis declares Python 3.13 as its newest.
  'python-search': {
    needs: `${PYTHON} and PyPI`,
    steps: [`${PYTHON} -m venv venv`, `${PIP_INSTALL} --no-deps --ignore-requires-python`],
  },
  go: { needs: 'Go 1.27 and its module proxy', steps: ['go build -buildvcs=false -o programs .'] },
  java: MAVEN,
  'lettuce-6': MAVEN,
} as const;

/** The arguments of `java` before the name of a class. */
export const JAVA_ARGUMENTS: readonly string[] = [
  '-XX:TieredStopAtLevel=1',
  '-cp',
  'target/classes:target/dependency/*',
];

export interface InstalledPrograms {
  readonly folder: string;
  /** The reason why the programs cannot run here, or false. Suitable for a test's `skip` option. */
  readonly missing: string | false;
}

export function installPrograms(language: keyof typeof LANGUAGES): InstalledPrograms {
  const source = fileURLToPath(new URL(language, import.meta.url));
  const hash = createHash('sha256').update(LANGUAGES[language].steps.join());
  for (const name of readdirSync(source).sort()) hash.update(name).update(readFileSync(join(source, name)));
  const version = hash.digest('hex');
  const folder = dependencyFolder(`clients-${language}`, version);
  return { folder, missing: installDependencyOnce(folder, version, () => install(language, source, folder)) };
}

function install(language: keyof typeof LANGUAGES, source: string, folder: string): string | false {
  cpSync(source, folder, { recursive: true });
  const { needs, steps } = LANGUAGES[language];
  // With cgo disabled, Go needs no C compiler.
  const env = { ...process.env, CGO_ENABLED: '0' };
  const options = { cwd: folder, env, encoding: 'utf8', timeout: LIMIT_MS } as const;
  for (const step of steps) {
    const [file = '', ...args] = step.split(' ');
    const { status, error, stdout, stderr } = spawnSync(file, args, options);
    // Maven prints its errors to stdout.
    if (status !== 0) return `needs ${needs}; ${step}: ${error?.message ?? (stdout + stderr).slice(-1500)}`;
  }
  return false;
}
