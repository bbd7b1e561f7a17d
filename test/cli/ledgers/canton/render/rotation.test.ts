import { expect, test } from '@jest/globals';
import type { RenderAdvice } from '#cli/command.ts';
import { formatRotationCheck } from '#cli/ledgers/canton/render/rotation.ts';
import type { RotationCheck } from '#ledgers/canton/rotation/check-rotation.ts';

function listCalls(schema: string, synchronizers: string): string[] {
  const facts = { 'participant.schema.version': schema, 'participant.synchronizers': synchronizers };
  const value = { node: 'bank', seq: 3, components: [{ component: 'participant', role: 'participant' }], facts };
  const check = { set: { value }, blockers: [] } as unknown as RotationCheck;

  return formatRotationCheck(check, undefined, String as RenderAdvice).flatMap(
    (line) => /\w+_key\(.*\)/.exec(line) ?? [],
  );
}

test('from Canton 3.7 on, a key change names each of several synchronizers', () => {
  const calls = ['one::12', 'two::34'].flatMap((id) => {
    const synchronizer = `synchronizerId = Some(SynchronizerId.tryFromString("${id}"))`;
    return ['add_key(NEW', 'remove_key(OLD'].map((call) => `${call}_FINGERPRINT, KeyPurpose.Signing, ${synchronizer})`);
  });

  expect(listCalls('8.0', 'one::12::37-0 one::12::38-1 two::34::38-0')).toEqual(calls);
});

test.each([
  ['6.9', 'one::12::36-0 two::34::36-0'],
  ['8.0', 'one::12::37-0 one::12::38-1'],
])('a key change with the schema %s and %s names no synchronizer', (schema, synchronizers) => {
  expect(listCalls(schema, synchronizers)).toEqual([
    'add_key(NEW_FINGERPRINT, KeyPurpose.Signing)',
    'remove_key(OLD_FINGERPRINT, KeyPurpose.Signing)',
  ]);
});
