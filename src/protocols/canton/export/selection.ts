import * as z from 'zod';
import type { Contract } from './contracts.ts';
import { Hosting } from './hosting.ts';

const TemplateCounts = z.object({
  template: z.string(),
  /** The party's active contracts. */
  active: z.number(),
  /** Those that the import files have for this party. */
  exported: z.number(),
  /** Exported ones that the party does not sign. */
  observed: z.number(),
  /** Exported ones that could be spent without this participant, because no party that only it hosts signs them. */
  possiblyOutdated: z.number(),
});
type TemplateCounts = z.infer<typeof TemplateCounts>;

export const HostedParty = z.object({
  party: z.string(),
  /** `external`: it signs with keys of its own. `admin`: the participant's own party. */
  kind: z.enum(['local', 'external', 'admin']),
  leftOut: z.enum(['other-hosts', 'not-selected']).optional(),
  otherHosts: z.array(z.string()),
  hosting: z.array(Hosting),
  templates: z.array(TemplateCounts),
});
export type HostedParty = z.infer<typeof HostedParty>;

export interface SelectionOptions {
  /** Ids, or their parts before `::`. Default: all hosted parties. */
  readonly parties?: readonly string[] | undefined;
  /** Also exports the contracts that Splice imports by itself. */
  readonly includeCoins?: boolean | undefined;
}

/** What becomes of an active contract. `splice`: Splice imports it. `other-party`: no exported party has it. */
export type Fate = 'exported' | 'possibly-outdated' | 'spent' | 'splice' | 'other-party';

export const getPartyHint = (party: string): string => party.split('::', 1).join();

type CountedParty = Omit<HostedParty, 'templates'> & { readonly counts: Map<string, TemplateCounts> };

/** Decides which contracts are exported, and counts them by party and template. */
export class Selection {
  readonly #parties = new Map<string, CountedParty>();
  readonly #namespace: string;
  readonly #includeCoins: boolean;

  constructor(uid: string, hosted: ReadonlyMap<string, Hosting[]>, { parties, includeCoins }: SelectionOptions) {
    this.#namespace = uid.slice(uid.lastIndexOf('::'));
    this.#includeCoins = includeCoins === true;

    const names = parties && new Set(parties);
    for (const [party, hosting] of hosted) {
      const hosts = new Set(hosting.flatMap((each) => each.hosts.map(({ participant }) => participant)));
      const otherHosts = [...hosts].filter((host) => host !== `PAR::${uid}`);
      const isSelected = names === undefined || names.has(party) || names.has(getPartyHint(party));
      const unselected = isSelected ? undefined : 'not-selected';
      const leftOut = otherHosts.length > 0 ? 'other-hosts' : unselected;

      const ownKind = party === uid ? 'admin' : 'local';
      const kind = hosting.some(({ signingKeys }) => signingKeys !== undefined) ? 'external' : ownKind;
      this.#parties.set(party, { party, kind, ...(leftOut && { leftOut }), otherHosts, hosting, counts: new Map() });
    }
  }

  add(contract: Contract, isSpentLater: boolean): Fate {
    const signers = this.#findHosted(contract.signatories);
    const hosted = signers.concat(this.#findHosted(contract.observers));
    const fate = isSpentLater ? 'spent' : this.#decide(contract, signers, hosted);

    for (const party of hosted) {
      const counts = party.counts.getOrInsertComputed(contract.template, createCounts);
      counts.active += 1;
      if (party.leftOut !== undefined || !isExported(fate)) continue;

      counts.exported += 1;
      if (!signers.includes(party)) counts.observed += 1;
      if (fate === 'possibly-outdated') counts.possiblyOutdated += 1;
    }
    return fate;
  }

  listParties(): HostedParty[] {
    return [...this.#parties.values()]
      .toSorted((a, b) => compareTexts(a.party, b.party))
      .map(({ counts, ...party }) => ({
        ...party,
        templates: [...counts.values()].toSorted((a, b) => compareTexts(a.template, b.template)),
      }));
  }

  #findHosted(names: readonly string[]): CountedParty[] {
    return names.map((name) => this.#parties.get(name)).filter((party) => party !== undefined);
  }

  #decide(contract: Contract, signers: readonly CountedParty[], hosted: readonly CountedParty[]): Fate {
    const owners = hosted.filter(({ leftOut }) => leftOut === undefined);
    if (owners.length === 0) return 'other-party';

    // A new validator fetches these from Scan for the parties of its namespace, and soon merges their coins.
    const isLeftToSplice = !this.#includeCoins && isInScan(contract);
    if (isLeftToSplice && owners.some(({ party }) => party.endsWith(this.#namespace))) return 'splice';

    // A contract cannot be spent without the confirmation of each signatory.
    return signers.some(({ otherHosts }) => otherHosts.length === 0) ? 'exported' : 'possibly-outdated';
  }
}

/** Whether Splice's DSO is a stakeholder. Scan has exactly these contracts. */
export const isInScan = ({ signatories, observers }: Contract): boolean =>
  signatories.some(isDso) || observers.some(isDso);

const isDso = (party: string): boolean => party.startsWith('DSO::');

export const isExported = (fate: Fate): boolean => fate === 'exported' || fate === 'possibly-outdated';

const createCounts = (template: string): TemplateCounts => ({
  template,
  active: 0,
  exported: 0,
  observed: 0,
  possiblyOutdated: 0,
});

const compareTexts = (a: string, b: string): number => Number(a > b) - Number(a < b);
