import { buildIdentitiesDump } from './identities.ts';

/** An answer of `domain/identities-dump`, with throw-away keys. `participant`: its id. */
export function buildSvIdentities(participant = buildIdentitiesDump('sv').id) {
  const buildNodeDump = (prefix: string) => {
    const dump = buildIdentitiesDump('sv');
    return { ...dump, id: dump.id.replace('PAR', prefix), keys: dump.keys.slice(0, 2) };
  };
  return {
    identities: {
      sv_party_id: 'sv::1220ab',
      dso_party_id: 'DSO::1220ab',
      domain_alias: 'global',
      domain_id: 'global-domain::1220ab',
      participant: { ...buildIdentitiesDump('sv'), id: participant },
      sequencer: buildNodeDump('SEQ'),
      mediator: buildNodeDump('MED'),
    },
  };
}
