/**
 * What a ledger can add to the engine, by subject. The hooks of a subject take its types and a `Context`, so this file
 * cannot import them. Each subject adds its entry with `declare module`, beside its interface.
 */
export interface LedgerHooks {}

type Subject = keyof LedgerHooks;
type Loaders = { readonly [S in Subject]?: () => Promise<LedgerHooks[S]> };

/** The `ledger.ts` of a folder in `src/ledgers`. Hooks load on demand, so a command starts with only those it uses. */
export interface LedgerEntry {
  /** The values of `protocol` in a config or manifest that belong to this ledger. */
  readonly protocols: readonly string[];
  /** What `restore run --accept` takes for this ledger alone. */
  readonly hazards?: readonly string[];
  readonly load: Loaders;
}

/** The entry points pass it to the engine, which imports no ledger. */
export type LedgerTable = readonly LedgerEntry[];

/** By loader. Checks and steps ask again and again, and each `import()` resolves its module anew. */
const loaded = new WeakMap<() => Promise<unknown>, Promise<unknown>>();

/** The hooks of the ledger that has this protocol. Undefined if it adds nothing to the subject. */
export async function loadHooks<S extends Subject>(
  ledgers: LedgerTable,
  subject: S,
  protocol: string,
): Promise<LedgerHooks[S] | undefined> {
  const [hooks] = await loadHooksOfAll(ledgers, subject, [protocol]);
  return hooks;
}

/** The hooks of each ledger that has one of the protocols, in the table's order. Default: of every ledger. */
export function loadHooksOfAll<S extends Subject>(
  ledgers: LedgerTable,
  subject: S,
  protocols?: readonly string[],
): Promise<LedgerHooks[S][]> {
  const used = ledgers.filter((ledger) => protocols?.some((name) => ledger.protocols.includes(name)) ?? true);
  const loaders = used.flatMap<NonNullable<Loaders[S]>>(({ load }) => load[subject] ?? []);
  return Promise.all(loaders.map((load) => loaded.getOrInsertComputed(load, load) as Promise<LedgerHooks[S]>));
}
