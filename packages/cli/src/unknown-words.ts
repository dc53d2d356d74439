/** Answers a command or an option that does not exist. An answer never suggests one that can destroy data. */
import type { Command } from 'commander';
import { closestName } from './settings/closest-name.ts';

/** The advice for words that people know from other programs, or from the actions of a command. */
const GUESSES: readonly (readonly [words: string, advice: string])[] = [
  ['restore', 'To restore a backup, use torc backup restore. To load a file of Redis, use torc import.'],
  ['backups snapshot checkpoint save bgsave prune', 'For backups, see torc backup --help.'],
  ['dump', 'To write all keys to a file, use torc export. For backups, see torc backup --help.'],
  ['load migrate', 'To load keys from Redis or from a file, use torc import.'],
  ['run serve server up init', 'To run one node, use torc start. To run a ring on this machine, use torc dev.'],
  [
    'stop shutdown down kill restart reboot reload',
    'Ctrl-C, SIGTERM or your service manager stops a node. To prepare a member for that, use torc quiesce.',
  ],
  ['drain cordon maintenance', 'To prepare a member for a reboot, use torc quiesce.'],
  ['health ping check stat state ps nodes members cluster', 'To see the nodes and their health, use torc status.'],
  ['stats metrics top', 'For statistics, use torc info. For the busiest keys, use torc hot.'],
  ['keys list ls find search count dbsize range', 'To list or count keys, use torc scan.'],
  ['read cat show', 'To print a value, use torc get.'],
  ['watch tail follow feed', 'To follow changed keys, use torc changes. To start a feed, use torc db feed.'],
  ['join meet scale', 'To add members, use torc add.'],
  ['leave decommission forget', 'torc --help lists the commands for members. With --dry-run, they only show a plan.'],
  ['pause resume cancel', 'To control a membership change, see torc moves --help.'],
  ['database databases select shard unshard cache levels', 'For databases, see torc db --help.'],
  ['config configure settings', 'To see the settings, use torc start --print-config.'],
  ['gc vacuum defrag cleanup clean', 'To free the space of deleted data, use torc compact.'],
  ['log logs', 'A node logs to its standard output, or to the file of torc start --logfile.'],
  ['upgrade update rollback', 'Install the release, and restart one node at a time: see docs/operating/upgrade.md.'],
  [
    'cli shell repl console connect monitor acl ttl expire exists incr hget hset publish subscribe flushall flushdb',
    'For Redis commands, use any Redis client, such as redis-cli -p 7379.',
  ],
];

/** These delete or overwrite data, or skip a safety check, so a similar spelling is too little reason to name them. */
const DESTRUCTIVE: ReadonlySet<string> = new Set(
  `del put recover remove replace --accept-loss --bootstrap --delete-checkpoints --delete-salvaged --fewer-copies
  --force --ignore-redis-files --insecure --overwrite --replace --salvage --take-over --without-majority
  --yes`.split(/\s+/),
);

export function adviceForGuessedCommand(word: string): string | undefined {
  return GUESSES.find(([words]) => words.split(' ').includes(word.toLowerCase()))?.[1];
}

/** Replaces Commander's suggestions, which consider only the spelling. */
export function adviseOnUnknownWords(command: Command): void {
  command.showSuggestionAfterError(false).configureOutput({
    outputError(text, write) {
      const [, kind, word = ''] = /^error: unknown (command|option) '([^'=]*)/.exec(text) ?? [];
      const advice = kind === 'command' ? commandAdvice(command, word) : kind && optionAdvice(command, word);
      write(advice === undefined ? text : `${text}${advice}\n`);
    },
  });
}

function commandAdvice({ commands }: Command, word: string): string | undefined {
  const names = commands.map((one) => one.name());
  return adviceForGuessedCommand(word) ?? suggestionOf(closestName(word.toLowerCase(), names));
}

function optionAdvice(command: Command, flag: string): string | undefined {
  if (!flag.startsWith('--')) return undefined;
  const names = command
    .createHelp()
    .visibleOptions(command)
    .flatMap(({ long }) => long?.slice(2) ?? []);
  const name = closestName(flag.slice(2), names);
  return suggestionOf(name && `--${name}`);
}

function suggestionOf(name: string | undefined): string | undefined {
  return name === undefined || DESTRUCTIVE.has(name) ? undefined : `(Did you mean ${name}?)`;
}
