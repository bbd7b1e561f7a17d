import { formatCount } from '#core/text/format-count.ts';
import type { NamedContract, ParticipantContents } from './contents.ts';
import { type Contract, parseContract } from './contracts.ts';
import type { ActiveEvents } from './event-index.ts';
import { type Activation, createRecordEncoder, type RecordEncoder } from './import-record.ts';
import type { ActiveInJournal } from './journal.ts';
import { type Fate, isExported, type Selection } from './selection.ts';
import type { Row } from './table-scan.ts';

export interface ContractSink {
  /** The record is valid only during the call. */
  addContract(synchronizer: string, record: Buffer): void;
  addPossiblyOutdated(synchronizer: string, contract: NamedContract): void;
}

export const toNamedContract = ({ id, template, signatories, observers }: Contract): NamedContract => ({
  id,
  template,
  stakeholders: [...signatories, ...observers],
});

/** Joins the rows of `par_contracts`, which also has archived contracts, with both sources of what is active. */
export class ActiveContracts {
  readonly events: ActiveEvents;
  readonly journal: ActiveInJournal;
  readonly selection: Selection;
  readonly #templates = new Map<string, string>();
  readonly #encoders = new Map<Activation, RecordEncoder>();
  readonly #sink: ContractSink | undefined;
  readonly #fates = new Map<string, Map<Fate, number>>();
  readonly #spent: NamedContract[] = [];
  #found = 0;
  #unknownToJournal = 0;

  constructor(events: ActiveEvents, journal: ActiveInJournal, selection: Selection, sink: ContractSink | undefined) {
    this.events = events;
    this.journal = journal;
    this.selection = selection;
    this.#sink = sink;
  }

  read(row: Row): void {
    const events = this.events.list(row.getInteger('internal_contract_id'));
    if (events.length === 0) return;
    const { activation, isSpentLater } = events.reduce((a, b) =>
      a.activation.reassignmentCounter > b.activation.reassignmentCounter ? a : b,
    );

    const blob = row.findBytes('instance');
    if (blob === undefined || blob.length === 0) return;
    const contract = parseContract(blob, this.#templates);
    if (contract.id !== row.getHex('contract_id')) return;
    this.#found += events.length;

    const { synchronizer } = activation;
    const inJournal = this.journal.find(synchronizer, contract.id);
    if (!inJournal.isActive) this.#unknownToJournal += 1;

    const fate = this.selection.add(contract, isSpentLater || inJournal.isSpentLater);
    const fates = this.#fates.getOrInsertComputed(synchronizer, () => new Map());
    fates.set(fate, (fates.get(fate) ?? 0) + 1);
    if (fate === 'spent') this.#spent.push(toNamedContract(contract));
    if (!isExported(fate)) return;

    const encode = this.#encoders.getOrInsertComputed(activation, createRecordEncoder);
    this.#sink?.addContract(synchronizer, encode(contract.id, blob));
    if (fate === 'possibly-outdated') this.#sink?.addPossiblyOutdated(synchronizer, toNamedContract(contract));
  }

  /** The representative packages of the exported contracts. */
  listPackages(): Set<string> {
    return new Set(this.#encoders.keys().map(({ representativePackage }) => representativePackage));
  }

  countOn(synchronizer: string): Record<'active' | 'exported' | 'possiblyOutdated', number> {
    const fates = this.#fates.get(synchronizer) ?? new Map<Fate, number>();
    const possiblyOutdated = fates.get('possibly-outdated') ?? 0;
    const active = fates.values().reduce((sum, count) => sum + count, 0);
    return { active, exported: (fates.get('exported') ?? 0) + possiblyOutdated, possiblyOutdated };
  }

  listLeftOut(): ParticipantContents['leftOut'] {
    const count = (fate: Fate) => this.#fates.values().reduce((sum, fates) => sum + (fates.get(fate) ?? 0), 0);
    return { importedBySplice: count('splice'), ofOtherParties: count('other-party'), spent: this.#spent };
  }

  listInconsistencies(): string[] {
    const { events, journal } = this;
    const found: string[] = [];
    if (this.#found !== events.count)
      found.push(`par_contracts has the data of ${this.#found} of ${formatCount(events.count, 'active contract')}`);

    const active = `the Ledger API’s events show ${formatCount(events.count, 'active contract')}`;
    if (events.count !== journal.count) found.push(`${active}, and par_active_contracts shows ${journal.count}`);
    else if (this.#unknownToJournal > 0)
      found.push(`${active}, and par_active_contracts lacks ${this.#unknownToJournal} of them`);
    return found;
  }
}
