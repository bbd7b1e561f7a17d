// Written by `node scripts/pin-postgres.ts`: the newest packages of conda-forge at that time.
// biome-ignore-all format: a package a line

import type { CondaPackage } from './download.ts';

export const CONDA_PACKAGES: readonly CondaPackage[] = [
  { path: 'linux-64/cyrus-sasl-2.1.28-hac629b4_1.conda', majors: [18, 17], bytes: 210103, sha256: '7684da83306bb69686c0506fb09aa7074e1a55ade50c3a879e4e5df6eebb1009' },
  { path: 'linux-64/icu-78.3-py310h44b86e0_2.conda', majors: [18, 17, 16, 15, 14], bytes: 14459115, sha256: '9f07834f0c546ab14d885ce0366285f61f44e326c0edd1fc63b8294e113ae432' },
  { path: 'linux-64/keyutils-1.6.3-h7cc23a3_1.conda', majors: [18, 17, 16, 15, 14], bytes: 135295, sha256: 'dd053c96dcb0dcfd59422aefea9d2fe937a190167f34fba7893ec1e10a7e8963' },
  { path: 'linux-64/krb5-1.22.2-hbc21106_2.conda', majors: [18, 17, 16, 15, 14], bytes: 1394333, sha256: '2a5c38c85e63df84c4e69ee71439841ce570d259ae3060627bb9a49a938d66f4' },
  { path: 'linux-64/libgcc-16.2.0-ha9f2e26_7.conda', majors: [18, 17, 16, 15, 14], bytes: 1058444, sha256: 'e031634c3a928f9594eba868bc46ef5230d6571a364a0c63215b06c4563bfcea' },
  { path: 'linux-64/libiconv-1.18-h0cb94f2_3.conda', majors: [18, 17, 16, 15, 14], bytes: 789471, sha256: 'f943117edb9cd4d9c61cc972eee5a34291dc55ea7a6e9e38da104995841cbcb6' },
  { path: 'linux-64/liblzma-5.8.3-hb03c661_1.conda', majors: [18, 17, 16, 15, 14], bytes: 112995, sha256: '9787df8c22a59c9a70d3e5a10db9ad663485e75e9ccc3f09bd092cb7b95e0dab' },
  { path: 'linux-64/libpq-14.23-h6b8d17e_0.conda', majors: [14], bytes: 2446477, sha256: 'fec2abafc3b17a3a914789bfba7fffc1e60bac34716668bf085b0d91ed036d2c' },
  { path: 'linux-64/libpq-15.18-hd686646_0.conda', majors: [15], bytes: 2565422, sha256: 'a33305de668adfa12aa87019fdfe82d0539e8b5f6f1bf83efa52a996ffd2503d' },
  { path: 'linux-64/libpq-16.14-h3c8a8f5_0.conda', majors: [16], bytes: 2526260, sha256: 'c851d338247c37d3afdd6469e724217077670b68af1976ce3143b565f157332a' },
  { path: 'linux-64/libpq-17.10-hd5a49e9_0.conda', majors: [17], bytes: 2686655, sha256: 'cc4b0536b66e11e2b29f1aa3b5d5230a2d86cb19feff55e0b0d89c7443af14e3' },
  { path: 'linux-64/libpq-18.6-h3883810_3.conda', majors: [18], bytes: 2720456, sha256: '60fa3b973f6f68a367171336382d801404ee7b38c987c3b6a55c207086f736de' },
  { path: 'linux-64/libstdcxx-16.2.0-h934c35e_7.conda', majors: [18, 17, 16, 15, 14], bytes: 6615436, sha256: 'fa7018298629fc429971fffd6ecba3d27a7b02e4e890d6a93ea01ffebe8cb745' },
  { path: 'linux-64/liburing-2.14-hb700be7_0.conda', majors: [18], bytes: 154203, sha256: '3d17b7aa90610afc65356e9e6149aeac0b2df19deda73a51f0a09cf04fd89286' },
  { path: 'linux-64/libxml2-16-2.15.4-hf3af7cc_1.conda', majors: [18, 17, 16, 15, 14], bytes: 569062, sha256: 'd1906463070c21f3215cd5de93164f31c44d5bac6ae9b5d8f5adf42b1e304039' },
  { path: 'linux-64/libxslt-1.1.45-h8e12856_1.conda', majors: [18, 17], bytes: 250314, sha256: '3beb51b5ce8d2e0690b8517d3d955972d502cfbe2899279cbb9cbb6ff134d360' },
  { path: 'linux-64/libzlib-1.3.2-h25fd6f3_3.conda', majors: [18, 17, 16, 15, 14], bytes: 63713, sha256: 'eb8a0db0aa570124f7d2a93d7c7f596e3390df5e047818d873baad32985fc736' },
  { path: 'linux-64/lz4-c-1.10.0-hee9eb32_2.conda', majors: [18, 17], bytes: 181812, sha256: 'b8c0e930183e6b7f83cd35ace102f2b8c2f0faae41dc05255dc72f247dfc556a' },
  { path: 'linux-64/ncurses-6.6-hdb14827_1.conda', majors: [18, 17, 16, 15, 14], bytes: 911196, sha256: '5d46557214ed184381dafe835b7c94a474a1c3b307a08a250b1ea4779b44ffb3' },
  { path: 'linux-64/openldap-2.6.13-hbde042b_0.conda', majors: [18, 17], bytes: 786149, sha256: '21c4f6c7f41dc9bec2ea2f9c80440d9a4d45a6f2ac13243e658f10dcf1044146' },
  { path: 'linux-64/openssl-3.6.5-h781a0a9_0.conda', majors: [18, 17, 16, 15, 14], bytes: 3195299, sha256: '9c1533f1cf784f0e250919c0c9762d0b0e6bc727a79290ffb7cea1ceca1d038c' },
  { path: 'linux-64/postgresql-14.23-hc8e36fb_0.conda', majors: [14], bytes: 5081686, sha256: '98edba434339af5233c42fef55d7c0ce99cedf858b863de4ac4bfce9a6a50afc' },
  { path: 'linux-64/postgresql-15.18-hc8e36fb_0.conda', majors: [15], bytes: 5231706, sha256: 'd537daabfb12cb967d9b7bea3d190380c813d6cc986f21092555368760e2274c' },
  { path: 'linux-64/postgresql-16.14-hc8e36fb_0.conda', majors: [16], bytes: 5360423, sha256: '0af567e0d84e983b768263e822f5219f2bfdb0417019a86e2218bfc0b36d6776' },
  { path: 'linux-64/postgresql-17.10-he06dc6e_0.conda', majors: [17], bytes: 5635653, sha256: 'b08588046619149cd029eadb9068bfc3730c7dc146ac36a14afcf02e65a10800' },
  { path: 'linux-64/postgresql-18.6-hcb5e64f_3.conda', majors: [18], bytes: 5855060, sha256: 'e764d45ed304b00810b66aed3dda1cabfe81e724455ad91217fcb83fc3f9f5c5' },
  { path: 'linux-64/readline-8.3-hd6e31c0_1.conda', majors: [18, 17, 16, 15, 14], bytes: 348899, sha256: '01b3fe073a66e321970d09e04b388708f8cbdca5cdfbfcb7c9eeb470ad10383d' },
  { path: 'linux-64/zstd-1.5.7-hb78ec9c_7.conda', majors: [18, 17], bytes: 601301, sha256: '47d682b9f6d6ec9eb1a6e6c3e75ea6273e899e78fb7fc59f81d39745009fbc60' },
  { path: 'noarch/ca-certificates-2026.10.18-hbd8a1cb_0.conda', majors: [18, 17, 16, 15, 14], bytes: 129191, sha256: 'd65aa0c8990f34e1e86e6b505c8a149fea6cfbfcccef087a77c0bcb0b4fbe159' },
  { path: 'noarch/tzdata-2026c-h151e31d_0.conda', majors: [18, 17, 16, 15, 14], bytes: 118849, sha256: 'b928c30ddcb0e3f544c6eade8352737e6e610e263276b90232db6a578ef899d8' },
];
