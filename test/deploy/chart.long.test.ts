import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Ajv } from 'ajv';
import { parse, stringify } from 'yaml';
import { parseConfig } from '#config/parse.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { CHART, findResource, type Resource, renderChart } from '../support/deploy/chart.ts';
import { readImage } from '../support/deploy/container.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { CHART_TOOLS, ROOT, runProgram } from '../support/deploy/tools.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

const EVERYTHING = {
  image: { repository: 'example.test/ledgerhold', tag: '1' },
  imagePullSecrets: [{ name: 'pull' }],
  config: { network: 'acme', console: { url: 'https://tools.example.test/backups/' } },
  ingress: { enabled: true, className: 'nginx', annotations: { a: 'b' }, tlsSecret: 'tls' },
  secrets: ['keys', 'databases'],
  persistence: { storageClass: 'fast' },
  restore: { args: ['plan', '--set', 3], identitySecret: 'identity' },
  serviceMonitor: { enabled: true, labels: { release: 'prometheus' } },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
  dashboard: { enabled: true },
  rbac: { snapshots: true },
  serviceAccount: { annotations: { a: 'b' } },
  env: [{ name: 'A', value: 'b' }],
  extraVolumes: [{ name: 'more', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
  podAnnotations: { a: 'b' },
  podLabels: { a: 'b' },
  nodeSelector: { a: 'b' },
  tolerations: [{ operator: 'Exists' }],
};

/** The API server drops the fields that a custom resource's schema lacks, so they are errors here. */
const forbidUnknownFields = (_key: unknown, value: unknown): unknown =>
  typeof value === 'object' && value !== null && 'type' in value && 'properties' in value
    ? { additionalProperties: false, ...value }
    : value;

describeWithPrograms(['helm', 'kubernetes-validate', 'promtool'], 'the chart', () => {
  let folder = '';
  let resources: Resource[] = [];
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-chart-'));
    resources = renderChart(EVERYTHING);
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  const write = (name: string, documents: readonly unknown[]) => {
    writeFileSync(join(folder, name), documents.map((each) => stringify(each, { version: '1.1' })).join('---\n'));
    return join(folder, name);
  };

  test('the Helm chart passes helm lint, and has the package’s version', () => {
    expect(runProgram(['helm', 'lint', '--strict', CHART, '--values', write('values.yaml', [EVERYTHING])])).toContain(
      '0 chart(s) failed',
    );
    const { version } = JSON.parse(read('package.json'));
    expect(parse(read(`${CHART}/Chart.yaml`))).toMatchObject({ version, appVersion: version });
  });

  test('the Helm chart renders valid Kubernetes resources with both full and minimal values', () => {
    const all = [...resources, ...renderChart({ config: 'network: acme' })];
    const builtIn = all.filter(({ kind }) => !['ServiceMonitor', 'PrometheusRule'].includes(kind));
    const report = runProgram(['kubernetes-validate', '--strict', write('built-in.yaml', builtIn)]);
    expect(report.match(/ passed for /g)).toHaveLength(builtIn.length);
  });

  test.each(['ServiceMonitor', 'PrometheusRule'])(
    'the Helm chart’s %s fits the schema of the Prometheus Operator',
    (kind) => {
      const definition = parse(
        readFileSync(join(CHART_TOOLS, `${kind.toLowerCase()}s.yaml`), 'utf8'),
        forbidUnknownFields,
      );
      const ajv = new Ajv({ strict: false, validateFormats: false, code: { regExp: toGoRegExp } });
      ajv.validate(definition.spec.versions[0].schema.openAPIV3Schema, findResource(resources, kind));
      expect(ajv.errors).toBeNull();
    },
  );

  test('the Helm chart’s Prometheus rules query only the release’s own metrics', () => {
    const { spec } = findResource(resources, 'PrometheusRule');
    expect(runProgram(['promtool', 'check', 'rules', write('rules.yaml', [spec])])).toContain('SUCCESS');
    const scopes = JSON.stringify(spec)
      .replaceAll('\\"', '')
      .match(/(?<=ledgerhold_\w+\{)[^,}]*(, service=[\w-]+)?/g);
    expect(new Set(scopes)).toEqual(
      new Set([`namespace=ledger, service=${findResource(resources, 'Service').metadata.name}`]),
    );
  });

  test('the Helm chart mounts a service account token only with `rbac`', () => {
    expect(JSON.stringify(findResource(resources, 'Deployment'))).toContain('"automountServiceAccountToken":true');
    expect(JSON.stringify(renderChart({ config: 'network: acme' }))).not.toMatch(/Token":true|Role/);
  });

  test('the Helm chart lets the pod delete PVCs only during a restore, and only with `rbac.restore`', () => {
    const mayDelete = (restore: boolean, args: string[]) =>
      JSON.stringify(renderChart({ config: 'a: b', rbac: { snapshots: true, restore }, restore: { args } })).includes(
        '["create","delete"]',
      );
    const args = ['apply', 'plan.json', '--replace-claims'];
    expect([mayDelete(true, args), mayDelete(false, args), mayDelete(true, [])]).toEqual([true, false, false]);
  });

  test('`rbac.restore` lets the pod scale the node only while the Job of `restore run` exists', () => {
    const config = { nodes: [{}, { deployment: { kubernetes: { namespace: 'sv', deployments: ['participant'] } } }] };
    const render = (args: string[]) =>
      JSON.stringify(renderChart({ config, rbac: { restore: true }, restore: { args } }));
    expect(render(['run'])).toMatch(
      /"resourceNames":\["participant"],"resources":\["deployments\/scale"].*Token":true/,
    );
    expect(render([])).not.toMatch(/Token":true|Role/);
  });

  test('`rbac.scale` covers a node that is a StatefulSet, and then no Deployment', () => {
    const kubernetes = { namespace: 'sv', deployments: ['statefulset/participant'], postgres: ['postgres'] };
    const rendered = renderChart({ config: { nodes: [{ deployment: { kubernetes } }] }, rbac: { scale: true } });
    const role = JSON.stringify(findResource(rendered, 'Role'));

    expect(role).toContain('"resourceNames":["postgres","participant"],"resources":["statefulsets/scale"]');
    expect(role).not.toContain('deployments');
  });

  test.each(['# volume:', 'volume:'])(
    'the Helm chart’s example values for Splice give a valid config, with or without volumes ("%s")',
    async (volume) => {
      const text = read(`${CHART}/values-splice.yaml`)
        .replace('age1-put-your-recipient-here', (await generateAgeIdentity()).recipient)
        .replaceAll('put-your-', '')
        .replaceAll('# volume:', volume);
      const config = findResource(renderChart(parse(text)), 'ConfigMap').data?.['ledgerhold.yaml'] ?? '';
      expect(parseConfig('ledgerhold.yaml', config).nodes).toMatchObject([{ protocol: 'splice' }]);
    },
  );

  test('the Helm chart stops the backup service during a restore, and gives it no decryption key', () => {
    const deployment = findResource(resources, 'Deployment');
    expect(deployment.spec?.replicas).toBe(0);
    expect(JSON.stringify(deployment)).not.toContain('identity');
    expect(renderChart({ config: 'network: acme' }).map(({ kind }) => kind)).not.toContain('Job');
  });

  test('the Helm chart routes console.url to the web console, and otherwise opens no console port', () => {
    expect(findResource(resources, 'Ingress').spec).toMatchObject({
      tls: [{ hosts: ['tools.example.test'] }],
      rules: [
        {
          host: 'tools.example.test',
          http: { paths: [{ path: '/backups', backend: { service: { port: { name: 'console' } } } }] },
        },
      ],
    });
    const ofText = renderChart({ config: 'console: { url: "https://backups.example.test" }' });
    expect(findResource(ofText, 'Service').spec).toMatchObject({ ports: [{}, { name: 'console', port: 7780 }] });
    expect(JSON.stringify(findResource(ofText, 'Deployment'))).toContain('"--console-listen",":7780"');
    expect(JSON.stringify(renderChart({ config: 'network: acme' }))).not.toContain('console');
  });

  test.each([
    [{}, 'config is missing'],
    [{ config: 'network: acme', ingress: { enabled: true } }, 'ingress needs `console` in the config'],
    [{ config: 'network: acme', image: {} }, 'image.repository is missing'],
    [{ config: 'network: acme', secret: ['keys'] }, 'secret'],
  ])('the Helm chart refuses to render with the invalid values %j', (values, message) => {
    expect(() => renderChart(values)).toThrow(message);
  });
});

/** Go writes the flag for ignoring case inside the pattern. */
const toGoRegExp = Object.assign(
  (pattern: string) => new RegExp(pattern.replace('(?i)', ''), pattern.includes('(?i)') ? 'i' : ''),
  { code: 'toGoRegExp' },
);

describeWithPrograms(['dockerfile-utils', 'check-jsonschema'], 'the image and its compose service', () => {
  test.each(['Dockerfile', 'lib/dump-image/Dockerfile'])('%s passes the Dockerfile linter', (file) => {
    expect(runProgram(['dockerfile-utils', 'lint', file])).toBe('');
  });

  test('the Docker Compose file is valid, and uses the image’s command and user', () => {
    const file = 'deploy/compose/compose.yaml';
    expect(runProgram(['check-jsonschema', '--builtin-schema', 'vendor.compose-spec', file])).toContain('ok');
    const { command, user } = readImage();
    expect(parse(read(file)).services.ledgerhold).toMatchObject({
      command,
      user: expect.stringContaining(user),
      read_only: true,
    });
  });

  test('the Compose example’s config is valid once the placeholders are replaced', async () => {
    const { recipient } = await generateAgeIdentity();
    const text = read('deploy/compose/ledgerhold.yaml')
      .replace('age1-put-your-recipient-here', recipient)
      .replaceAll('put-your-', '');
    expect(parseConfig('ledgerhold.yaml', text).nodes).toMatchObject([{ protocol: 'splice' }]);
  });
});
