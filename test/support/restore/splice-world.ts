import { splice } from '#protocols/canton/splice/splice.ts';
import { formatStoreOffset } from '../sets/canton-facts.ts';
import { getBackupTime } from './canton-world.ts';
import { DatabasesWorld, type Tables } from './databases-world.ts';

const NAMESPACE = `1220${'a'.repeat(64)}`;
// No recovery replaces the identities, so the backup leaves them out.
const { identities: _, ...DATABASE_ROLES } = splice.roles;
const BACKED_UP = { identity: 'bank', ledgerEnd: 20, appOffset: 10, at: getBackupTime(1) };

/** The Splice validator `bank`, whose app and participant are lost. Others run its synchronizer. */
export class SpliceWorld extends DatabasesWorld {
  protected readonly protocol = { ...splice, roles: DATABASE_ROLES, sameIdentity: [] };
  protected readonly nodes = [
    {
      name: 'bank',
      roles: ['validator-app', 'participant'],
      config: { identities: { keptElsewhere: 'in the safe', url: 'http://127.0.0.1:1/api/validator' } },
    },
  ];
  readonly lost = ['bank'];
  readonly data = { ...BACKED_UP };

  /** The status with which the app answers for its readiness. */
  askApp(): number {
    return this.up.has('bank') ? 200 : 503;
  }

  protected restoreNode(): void {
    Object.assign(this.data, BACKED_UP);
  }

  protected advance(): void {
    if (!this.up.has('bank')) return;
    const ledgerEnd = this.data.ledgerEnd + 1;
    Object.assign(this.data, { ledgerEnd, appOffset: ledgerEnd, at: ++this.now });
  }

  protected explainUnsafeStart(): string | undefined {
    if (this.data.identity !== 'bank') return 'it has another identity';
    return this.data.appOffset > this.data.ledgerEnd ? 'its app is ahead of its participant' : undefined;
  }

  override explainNotRecovered(): string | undefined {
    if (!this.isRestored('bank')) return 'the data is not restored';
    return this.up.has('bank') ? this.explainUnsafeStart() : 'the node does not run';
  }

  protected readTables(_node: string, role: string): Tables {
    const { identity, ledgerEnd, appOffset, at } = this.data;
    if (role === 'validator-app') {
      const offset = formatStoreOffset(BigInt(appOffset));
      return { store_last_ingested_offsets: [{ migration_id: '0', last_ingested_offset: offset }] };
    }
    return {
      common_node_id: [{ identifier: identity, namespace: NAMESPACE }],
      lapi_parameters: [{ participant_id: `${identity}::${NAMESPACE}`, ledger_end: String(ledgerEnd) }],
      common_static_strings: [{ id: '1', string: `global::${NAMESPACE}::35-0` }],
      common_sequenced_events: [{ physical_synchronizer_idx: '1', ts: `${at}000` }],
      lapi_ledger_end_synchronizer_index: [{ synchronizer_id: '1', record_time: `${at}000` }],
    };
  }
}
