import { describe, expect, test } from '@jest/globals';
import type { SetLedger } from '../../src/protocols/ledger.ts';
import type { SetNode } from '../../src/protocols/node-schema.ts';

/** Tests what the config and the CLI require of a set-based ledger. `sample` is an entry of the config's `nodes`. */
export function behavesLikeALedger(ledger: SetLedger, sample: object): void {
  const { name, protocol } = ledger;
  const parseSampleNode = () => ledger.node?.parse(sample) as unknown as SetNode;

  describe(`${name} behaves like a ledger`, () => {
    test('a ledger adapter’s name matches its `protocol` value in the config', () => {
      expect(protocol.name).toBe(name);
      expect(parseSampleNode().protocol).toBe(name);
    });

    test('each ledger adapter can fetch all the non-database data that its backups require', () => {
      const roles = Object.entries(protocol.roles).filter(([, { kind }]) => kind !== 'database');
      const fetched = (ledger.fetched?.(parseSampleNode()) ?? []).map(({ component }) => component);
      expect(roles.map(([role]) => role)).toEqual(expect.arrayContaining(fetched));
      expect(fetched).toEqual(
        expect.arrayContaining(roles.flatMap(([role, { required }]) => (required ? [role] : []))),
      );
    });

    test('each ledger adapter gives a source address and an API call for the non-database data it fetches', () => {
      for (const { source, call } of ledger.fetched?.(parseSampleNode()) ?? []) {
        for (const text of [source.kind, source.at, call]) expect(text).not.toBe('');
      }
    });

    test('every ledger adapter has a Lambda handler for its non-database backups on AWS', () => {
      const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
      for (const { component, onAws } of ledger.fetched?.({ ...parseSampleNode(), vpc }) ?? []) {
        if (!('fetched' in onAws)) continue;
        expect(onAws.fetched.protocol).toBe(name);
        expect(ledger.onAws).toMatchObject({ name, captures: { [component]: expect.any(Function) } });
      }
    });

    test('each ledger adapter’s health checks have unique ids', () => {
      const ids = (ledger.checks ?? []).map(({ id }) => id);
      expect(new Set(ids).size).toBe(ids.length);
    });
  });
}
