import { isObject } from '#core/parsing/json.ts';
/** A part of a chain's `config`, with names in lower case: clients ignore their case. */
export type Rules = Readonly<Record<string, unknown>>;

/** Lowercases an object's keys and drops null fields. Returns an empty object for any other value. */
export function normalizeRules(value: unknown): Rules {
  if (!isObject(value)) return {};
  const fields = Object.entries(value).filter(([, each]) => each !== null);
  return Object.fromEntries(fields.map(([name, each]) => [name.toLowerCase(), each]));
}

/** The `config` of a genesis file. */
export const getLowercasedGenesisConfig = (genesis: unknown): Rules =>
  normalizeRules(normalizeRules(genesis)['config']);

/** GoQuorum's transitions. Besu has a list for each engine instead, and does not report them. */
export function readTransitions({ transitions }: Rules): Rules[] {
  return Array.isArray(transitions) ? transitions.map(normalizeRules) : [];
}

/** False for the placeholders that GoQuorum reports for an unset option: 0, the zero address, an empty list. */
export function isNonZeroConfigValue(value: unknown): boolean {
  return !['', '0', 'false'].includes(toCanonicalConfigText(value));
}

const ENGINES = ['clique', 'istanbul', 'ibft', 'ibft2', 'qbft'];

/** Chain config keys that affect block validity, other than the fork activation keys (`…block`, `…time`). */
const SETTINGS = ['chainid', 'ismps', 'contractsizelimit', 'zerobasefee', 'fixedbasefee', 'maxcodesizeconfig'];

/** Engine settings that may differ between nodes, because they do not affect consensus. */
const LOCAL = /^allowedfutureblocktime$|limit$|maxdistance$/;

/** What Besu reports for Clique if the genesis says nothing. */
const CLIQUE_DEFAULTS: Rules = { epochlength: 30_000, blockperiodseconds: 15, createemptyblocks: true };

/**
 * Describes the rules of a running node (`config` in its `admin_nodeInfo`) that are missing or different in a genesis
 * file. The config is not part of block 0, so no hash reveals such a difference. With the node's `head`, the periods of
 * past blocks may differ, as they do in a corrected genesis: the headers decide about those.
 */
export function findLiveRulesDifferingFromGenesis(genesis: unknown, reported: unknown, head?: number): string[] {
  const written = getLowercasedGenesisConfig(genesis);
  const live = head === undefined ? normalizeRules(reported) : omitPastPeriods(normalizeRules(reported), written, head);
  // Besu knows the Petersburg fork by two names.
  const file: Rules = { petersburgblock: written['constantinoplefixblock'], ...written };
  const general = Object.entries(live).filter(
    ([name, value]) => /(?:block|time)$/.test(name) || (SETTINGS.includes(name) && isNonZeroConfigValue(value)),
  );
  return [
    ...listLiveFieldsDifferingFromFile('', general, file),
    ...ENGINES.flatMap((engine) => listDifferingEngineSettings(engine, file, live)),
    ...listLiveTransitionsMissingFromFile(readTransitions(file), readTransitions(live)),
  ];
}

/** Removes the node's block periods up to `head`, if the file has the same period for the next block. */
function omitPastPeriods(live: Rules, file: Rules, head: number): Rules {
  const engine = ENGINES.find((name) => name in live);
  if (engine === undefined) return live;

  const isPast = ({ block }: Rules) => Number(block) <= head + 1;
  const findPeriod = (rules: Rules, transitions: readonly Rules[]): string => {
    const periods = [normalizeRules(rules[engine]), ...transitions].map(({ blockperiodseconds }) => blockperiodseconds);
    return toCanonicalConfigText(periods.findLast(isNonZeroConfigValue));
  };

  // Besu reports only the period of the engine's section. In the file, a corrected one has moved to a transition.
  const ofBesu = readTransitions({ transitions: normalizeRules(file['transitions'])[engine] });
  const filePeriod = findPeriod(file, [...readTransitions(file).filter(isPast), ...ofBesu]);
  if (findPeriod(live, readTransitions(live).filter(isPast)) !== filePeriod) return live;

  const omitPeriod = ({ blockperiodseconds: _, ...rest }: Rules): Rules => rest;
  const transitions = readTransitions(live)
    .map((transition) => (isPast(transition) ? omitPeriod(transition) : transition))
    .filter(({ block: _, ...rest }) =>
      Object.values(rest).some((value) => isNonZeroConfigValue(value) || value === false),
    );
  return { ...live, [engine]: omitPeriod(normalizeRules(live[engine])), transitions };
}

function listDifferingEngineSettings(engine: string, file: Rules, live: Rules): string[] {
  if (live[engine] === undefined) return [];
  if (file[engine] === undefined) {
    // GoQuorum derives the engine's section from a transition at block 0.
    const isImplied = readTransitions(file).some(({ algorithm }) => toCanonicalConfigText(algorithm) === engine);
    return isImplied ? [] : [engine];
  }
  const fields = Object.entries(normalizeRules(live[engine])).filter(
    ([name, value]) => isNonZeroConfigValue(value) && !LOCAL.test(name),
  );
  return listLiveFieldsDifferingFromFile(`${engine}.`, fields, {
    ...(engine === 'clique' && CLIQUE_DEFAULTS),
    ...normalizeRules(file[engine]),
  });
}

function listLiveTransitionsMissingFromFile(file: readonly Rules[], live: readonly Rules[]): string[] {
  return live.flatMap((transition) => {
    const block = toCanonicalConfigText(transition['block']);
    const fields = Object.entries(transition).filter(([, value]) => isNonZeroConfigValue(value) || value === false);
    const atBlock = file.filter((each) => toCanonicalConfigText(each['block']) === block);
    const matches = atBlock.some((each) => listLiveFieldsDifferingFromFile('', fields, each).length === 0);
    return matches ? [] : [`the transition at block ${block}`];
  });
}

function listLiveFieldsDifferingFromFile(
  prefix: string,
  live: readonly (readonly [string, unknown])[],
  file: Rules,
): string[] {
  return live
    .filter(([name, value]) => toCanonicalConfigText(value) !== toCanonicalConfigText(file[name]))
    .map(([name, value]) => `${prefix}${name}${typeof value === 'object' ? '' : ` ${toCanonicalConfigText(value)}`}`);
}

/** Converts a config value to a canonical string, because clients accept and report values in several notations. */
export function toCanonicalConfigText(value: unknown): string {
  if (Array.isArray(value)) return value.map(toCanonicalConfigText).join(',');
  if (isObject(value)) {
    const fields = Object.entries(normalizeRules(value)).map(
      ([name, each]) => `${name}=${toCanonicalConfigText(each)}`,
    );
    return fields.toSorted().join(' ');
  }
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value).toString() : String(value);
  if (typeof value === 'boolean') return String(value);
  if (typeof value !== 'string') return '';
  const isAddress = /^(?:0x)?[0-9a-f]{40}$/i.test(value) && /[1-9a-f]/i.test(value);
  if (isAddress) return `0x${value.slice(-40).toLowerCase()}`;
  return /^(?:0x[0-9a-f]+|\d+)$/i.test(value) ? BigInt(value).toString() : value.toLowerCase();
}

export interface RuleComparison {
  /** The keys of `config` that differ after the last transition. */
  readonly differing: readonly string[];
  readonly hasOtherTransitions: boolean;
}

/** Compares the `config` of two genesis files of Besu, in whatever notation they are. */
export function compareBesuRules(genesis: unknown, other: unknown): RuleComparison {
  const one = getLowercasedGenesisConfig(genesis);
  const two = getLowercasedGenesisConfig(other);

  return {
    differing: listDifferingKeys(applyTransitions(one), applyTransitions(two)),
    hasOtherTransitions: listDifferingKeys(one, two).length > 0,
  };
}

/** These only help a node to find peers, and to begin its sync. */
const NO_RULES = ['discovery', 'checkpoint'];

const listDifferingKeys = (one: Rules, two: Rules): string[] =>
  Object.keys({ ...one, ...two })
    .filter((key) => !NO_RULES.includes(key))
    .filter((key) => toCanonicalConfigText({ [key]: one[key] }) !== toCanonicalConfigText({ [key]: two[key] }));

/** Each engine's section gets the settings of its transitions. */
function applyTransitions({ transitions, ...sections }: Rules): Rules {
  const rules: Record<string, unknown> = { ...sections };

  for (const [engine, list] of Object.entries(normalizeRules(transitions))) {
    const inOrder = readTransitions({ transitions: list }).toSorted((a, b) => Number(a['block']) - Number(b['block']));
    for (const { block: _, ...settings } of inOrder) rules[engine] = { ...normalizeRules(rules[engine]), ...settings };
  }
  return rules;
}
