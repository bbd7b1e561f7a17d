import { describe, expect, test } from '@jest/globals';
import type { SetLedger } from '#protocols/contracts/ledger.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';

/** Tests what the config and the CLI require of a set-based ledger. `sample` is an entry of the config's `nodes`. */
export function behavesLikeALedger(ledger: SetLedger, sample: object): void {
  const { name, protocol } = ledger;
  const parseSampleNode = () => ledger.node?.parse(sample) as unknown as SetNode;

  describe(`${name} behaves like a ledger`, () => {
    test('the code for each ledger type has the same name as its `protocol` value in the config', () => {
      expect(protocol.name).toBe(name);
      expect(parseSampleNode().protocol).toBe(name);
    });

    test('a ledger type has a way to fetch each required non-database part of its backups, such as keys', () => {
      const roles = Object.entries(protocol.roles).filter(([, { kind }]) => kind !== 'database');
      const fetched = (ledger.fetched?.(parseSampleNode()) ?? []).map(({ component }) => component);
      expect(roles.map(([role]) => role)).toEqual(expect.arrayContaining(fetched));
      expect(fetched).toEqual(
        expect.arrayContaining(roles.flatMap(([role, { required }]) => (required ? [role] : []))),
      );
    });

    test('each ledger type names the address and API call from which it fetches data such as keys', () => {
      for (const { source, call } of ledger.fetched?.(parseSampleNode()) ?? []) {
        for (const text of [source.kind, source.at, call]) expect(text).not.toBe('');
      }
    });

    test('each ledger type has Lambda code to back up the data, such as keys, that it fetches from a node', () => {
      const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
      for (const { component, onAws } of ledger.fetched?.({ ...parseSampleNode(), vpc }) ?? []) {
        if (!('fetched' in onAws)) continue;
        expect(onAws.fetched.protocol).toBe(name);
        expect(ledger.onAws).toMatchObject({ name, captures: { [component]: expect.any(Function) } });
      }
    });

    test('each ledger type’s health checks have unique ids', () => {
      const ids = (ledger.checks ?? []).map(({ id }) => id);
      expect(new Set(ids).size).toBe(ids.length);
    });
  });
}
