import type { Session } from './session-port.ts';

// A snapshot does not protect against DDL. PostgreSQL resolves names and files by the current catalog, so a table that
// was rewritten or replaced looks empty to an older snapshot (PostgreSQL's manual, "Concurrency Control", "Caveats").
// These queries compare the catalog's rows, which follow the snapshot, with functions that read the current catalog.
// They lock none of the node's tables, and need no privilege.

/**
 * Within a transaction, a session refreshes its catalog cache only when it takes a lock that it does not hold. Nothing
 * else reads this table, and the rollback releases its lock for the next call.
 */
const REFRESH_CATALOG_CACHE =
  'SAVEPOINT refresh; SELECT FROM pg_conversion LIMIT 0; ROLLBACK TO refresh; RELEASE refresh';

/** The tables whose rows are dumped. Of an extension's tables, those are the ones that it declares as configuration. */
const DUMPED_TABLES = `SELECT c.oid, relname, relfilenode, relispartition, relnamespace, nspname,
    format('%I.%I', nspname, relname) AS name
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
    AND NOT EXISTS (SELECT FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
      WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'
        AND c.oid <> ALL (coalesce(extconfig, '{}')))`;

/** A column that was filled under another name, and then took this one's name, would be dumped as NULL. */
const HAS_LOST_COLUMN = `EXISTS (SELECT FROM pg_attribute WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped
  AND attname::text IS DISTINCT FROM (pg_identify_object_as_address('pg_class'::regclass, t.oid, attnum)).object_names[3])`;

/** Positions are read through a partition's current parent. After an interrupted concurrent detach, it has none. */
const HAS_OTHER_PARENT = `(SELECT relid::oid FROM pg_partition_ancestors(t.oid) OFFSET 1 LIMIT 1) IS DISTINCT FROM
  (SELECT inhparent FROM pg_inherits i
    WHERE inhrelid = t.oid AND relispartition AND to_jsonb(i)->>'inhdetachpending' IS DISTINCT FROM 'true')`;

const CHANGE_QUERIES = {
  // With an empty search path, `regclass` prints the qualified name, or the number of a dropped table.
  tables: `SELECT 'the table ' || name || CASE
      WHEN t.oid::regclass::text = t.oid::text THEN ' was dropped'
      WHEN t.oid::regclass::text <> name THEN ' was renamed'
      WHEN pg_relation_filenode(t.oid) <> relfilenode THEN ' was truncated or rewritten'
      WHEN ${HAS_LOST_COLUMN} THEN ' had a column dropped or renamed'
      WHEN ${HAS_OTHER_PARENT} THEN ' was attached or detached'
    END FROM (${DUMPED_TABLES}) t`,
  schemas: `SELECT format('the schema %I was renamed', nspname) FROM (${DUMPED_TABLES}) t
    WHERE relnamespace::regnamespace::text NOT IN (quote_ident(nspname), relnamespace::text)`,
} as const;

/** The enums that may have changed: a catalog row has an `xmax` after any update, even one that was rolled back. */
const TOUCHED_ENUMS = `SELECT DISTINCT enumtypid, enumtypid::regtype::text
  FROM pg_enum e JOIN pg_type t ON t.oid = enumtypid JOIN pg_namespace n ON n.oid = typnamespace
  WHERE e.xmax::text <> '0' AND nspname !~ '^pg_' AND has_schema_privilege(n.oid, 'USAGE')
    AND enumtypid::regtype::text <> enumtypid::text`;

/** `tables` includes the names of their schemas. Both include the values of enums, which no table lock protects. */
export type ChangeScope = keyof typeof CHANGE_QUERIES;

/**
 * Describes a change since the session's snapshot that would falsify a dump, or returns undefined. The session must be
 * in the transaction of `beginReadOnlySnapshotTransaction`.
 */
export async function findChangeSinceSnapshot(session: Session, scope: ChangeScope): Promise<string | undefined> {
  await session.run(REFRESH_CATALOG_CACHE);
  const rows = await session.queryRows(`SELECT min(change) FROM (${CHANGE_QUERIES[scope]}) changes (change)`);

  return rows[0]?.[0] ?? (await findRenamedEnumValue(session));
}

/** A dump declares an enum with the snapshot's labels, but its rows have the current ones. */
async function findRenamedEnumValue(session: Session): Promise<string | undefined> {
  for (const [oid, quotedName] of await session.queryRows(TOUCHED_ENUMS)) {
    // An enum's value cannot be cast to its OID, but both have the same hash.
    const renamed = await session.queryRows(`SELECT hashoid(oid), enumlabel::text FROM pg_enum WHERE enumtypid = ${oid}
      EXCEPT SELECT hashenum(value), value::text FROM unnest(enum_range(NULL::${quotedName})) value`);
    if (renamed.length > 0) return `a value of the enum ${quotedName} was renamed`;
  }

  return undefined;
}
