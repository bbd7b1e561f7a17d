const CIRCLE = 'M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5';

const PATHS = {
  ok: `${CIRCLE}M5.25 8.25l1.9 1.9l3.6-4`,
  warn: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01',
  fail: `${CIRCLE}M5.75 5.75l4.5 4.5M10.25 5.75l-4.5 4.5`,
  unknown: `${CIRCLE}M6.25 6.25a1.8 1.8 0 1 1 2.6 1.65c-.55.3-.85.6-.85 1.2M8 11.25v.01`,
  info: `${CIRCLE}M8 7.5v3.5M8 5v.01`,
  neutral: `${CIRCLE}M5.5 8h5`,
  active: 'M8 1.75a6.25 6.25 0 1 0 6.25 6.25',
  verified: 'M8 1.5l5.5 2v4c0 3.2-2.2 5.8-5.5 7c-3.3-1.2-5.5-3.8-5.5-7v-4zM5.6 8l1.7 1.7l3.1-3.4',
  recorded: 'M3.5 1.75h6l3 3v9.5h-9zM6 8h4M6 11h4',
  overview: 'M2 2h5v5h-5zM9 2h5v5h-5zM2 9h5v5h-5zM9 9h5v5h-5z',
  backups: 'M2.5 4c0-3 11-3 11 0s-11 3-11 0v8c0 3 11 3 11 0v-8M2.5 8c0 3 11 3 11 0',
  chain: 'M1.5 2.5h5v5h-5zM9.5 8.5h5v5h-5zM6.5 5h5.5v3.5',
  members:
    'M6 2.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 0 0 0-5M1.5 13.5c0-4.7 9-4.7 9 0M11 3a2.3 2.3 0 0 1 0 4.3M12.5 10.2c1.2.6 2 1.7 2 3.3',
  recovery: 'M2.3 9.5a5.9 5.9 0 1 0 .7-4.7M2.5 1.75v3.5h3.5M8 5.25v3l2 1.25',
  report: 'M3 1.75h10v12.5h-10zM5.75 11.5v-2.5M8 11.5v-6.5M10.25 11.5v-4',
  copy: 'M5.5 5.5h8.5v8.5h-8.5zM10.5 3.25v-1.25h-8.5v8.5h1.25',
  good: 'M3 8.5l3.25 3.25l6.75-7.5',
  download: 'M8 2v8.5M4.5 7l3.5 3.5l3.5-3.5M2.5 13.75h11',
  refresh: 'M13.7 9.5a5.9 5.9 0 1 1-.7-4.7M13.5 1.75v3.5h-3.5',
  theme: 'M13.75 9.5a6 6 0 1 1-7.25-7.25a5.2 5.2 0 0 0 7.25 7.25',
  exit: 'M6.5 2.25h-4v11.5h4M6.5 8h7.5M11 5l3 3l-3 3',
  close: 'M4 4l8 8M12 4l-8 8',
};

export type IconName = keyof typeof PATHS;

export const Icon = ({ name }: { name: IconName }) => (
  <svg class={`icon icon-${name}`} viewBox="0 0 16 16" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);
