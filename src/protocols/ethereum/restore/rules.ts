/** A part of a chain's `config`, with names in lower case: clients ignore their case. */
export type Rules = Readonly<Record<string, unknown>>;

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Empty for anything but an object. Fields that are null are left out. */
export function readRules(value: unknown): Rules {
  if (!isObject(value)) return {};
  const fields = Object.entries(value).filter(([, each]) => each !== null);
  return Object.fromEntries(fields.map(([name, each]) => [name.toLowerCase(), each]));
}

/** The `config` of a genesis file. */
export const readGenesisRules = (genesis: unknown): Rules => readRules(readRules(genesis)['config']);

/** GoQuorum's transitions. Besu has a list for each engine instead, and does not report them. */
export function readTransitions({ transitions }: Rules): Rules[] {
  return Array.isArray(transitions) ? transitions.map(readRules) : [];
}

/** False for what GoQuorum reports for a setting that the genesis does not have: 0, an address of zeros, no list. */
export function isSet(value: unknown): boolean {
  return !['', '0', 'false'].includes(normalize(value));
}

const ENGINES = ['clique', 'istanbul', 'ibft', 'ibft2', 'qbft'];

/** Settings without a block or a time that decide whether a block is valid. */
const SETTINGS = ['chainid', 'ismps', 'contractsizelimit', 'zerobasefee', 'fixedbasefee', 'maxcodesizeconfig'];

/** Fields of an engine that are the node's own business. */
const LOCAL = /^allowedfutureblocktime$|limit$|maxdistance$/;

/** What Besu reports for Clique if the genesis says nothing. */
const CLIQUE_DEFAULTS: Rules = { epochlength: 30_000, blockperiodseconds: 15, createemptyblocks: true };

/**
 * The rules of a running node (`config` in its `admin_nodeInfo`) that a genesis file lacks or has otherwise, each as
 * a short text. The config is not part of block 0, so no hash shows such a difference.
 */
export function findMissingRules(genesis: unknown, reported: unknown): string[] {
  const written = readGenesisRules(genesis);
  const live = readRules(reported);
  // Besu knows the Petersburg fork by two names.
  const file: Rules = { petersburgblock: written['constantinoplefixblock'], ...written };
  const general = Object.entries(live).filter(
    ([name, value]) => /(?:block|time)$/.test(name) || (SETTINGS.includes(name) && isSet(value)),
  );
  return [
    ...compareFields('', general, file),
    ...ENGINES.flatMap((engine) => compareEngine(engine, file, live)),
    ...compareTransitions(readTransitions(file), readTransitions(live)),
  ];
}

function compareEngine(engine: string, file: Rules, live: Rules): string[] {
  if (live[engine] === undefined) return [];
  if (file[engine] === undefined) {
    // GoQuorum makes up the engine's section from a transition at block 0.
    const isImplied = readTransitions(file).some(({ algorithm }) => normalize(algorithm) === engine);
    return isImplied ? [] : [engine];
  }
  const fields = Object.entries(readRules(live[engine])).filter(([name, value]) => isSet(value) && !LOCAL.test(name));
  return compareFields(`${engine}.`, fields, {
    ...(engine === 'clique' && CLIQUE_DEFAULTS),
    ...readRules(file[engine]),
  });
}

function compareTransitions(file: readonly Rules[], live: readonly Rules[]): string[] {
  return live.flatMap((transition) => {
    const block = normalize(transition['block']);
    const fields = Object.entries(transition).filter(([, value]) => isSet(value) || value === false);
    const atBlock = file.filter((each) => normalize(each['block']) === block);
    const matches = atBlock.some((each) => compareFields('', fields, each).length === 0);
    return matches ? [] : [`the transition at block ${block}`];
  });
}

function compareFields(prefix: string, live: readonly (readonly [string, unknown])[], file: Rules): string[] {
  return live
    .filter(([name, value]) => normalize(value) !== normalize(file[name]))
    .map(([name, value]) => `${prefix}${name}${typeof value === 'object' ? '' : ` ${normalize(value)}`}`);
}

/** One text for the forms in which clients accept and report a value. */
function normalize(value: unknown): string {
  if (Array.isArray(value)) return value.map(normalize).join(',');
  if (isObject(value)) {
    const fields = Object.entries(readRules(value)).map(([name, each]) => `${name}=${normalize(each)}`);
    return fields.toSorted().join(' ');
  }
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value).toString() : String(value);
  if (typeof value === 'boolean') return String(value);
  if (typeof value !== 'string') return '';
  const isAddress = /^(?:0x)?[0-9a-f]{40}$/i.test(value) && /[1-9a-f]/i.test(value);
  if (isAddress) return `0x${value.slice(-40).toLowerCase()}`;
  return /^(?:0x[0-9a-f]+|\d+)$/i.test(value) ? BigInt(value).toString() : value.toLowerCase();
}
