// A real mail server (Exim) as a plain process on loopback, with all that it needs in a folder of the
// test's own. It wants TLS and a login, and writes each mail to a file of the folder. One port has
// STARTTLS and the login PLAIN, the other one TLS from the first byte and the login LOGIN.
'use strict';

const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const { runToEnd } = require('./processes.js');
const { ROOT, READY_MS, freePort } = require('./scene.js');

/** Unpacked by `./dev deps`; installed, it would take the place of the host's own mail server. */
const EXIM = path.join(ROOT, 'build/unpacked/exim4-daemon-light/usr/sbin/exim4');
/** Exim looks for this user; the host need not have it, for libnss-wrapper knows it. */
const USER = 'Debian-exim';
const NOBODY = 65534;

const configText = (folder, port, tlsPort) => `
exim_path = ${folder}/exim4
primary_hostname = mail.test
spool_directory = ${folder}/spool
log_file_path = ${folder}/%s.log
pid_file_path = ${folder}/pid
keep_environment = ^LD_PRELOAD$ : ^NSS_WRAPPER_
deliver_drop_privilege = true
local_interfaces = 127.0.0.1
daemon_smtp_ports = ${port} : ${tlsPort}
tls_on_connect_ports = ${tlsPort}
tls_advertise_hosts = *
tls_certificate = ${folder}/cert.pem
tls_privatekey = ${folder}/key.pem
acl_smtp_rcpt = rcpt
begin acl
rcpt:
  deny    condition = \${if eq{$local_part}{nobody}}
          message = no such user
  accept  authenticated = *
begin routers
all:
  driver = accept
  transport = folder
begin transports
folder:
  driver = appendfile
  directory = ${folder}/mails
  user = ${USER}
begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_advertise_condition = \${if and{{def:tls_in_cipher}{eq{$received_port}{${port}}}}}
  server_condition = \${if and{{eq{$auth2}{fettle}}{eq{$auth3}{open sesame}}}}
login:
  driver = plaintext
  public_name = LOGIN
  server_prompts = Username:: : Password::
  server_advertise_condition = \${if eq{$received_port}{${tlsPort}}}
  server_condition = \${if and{{eq{$auth1}{fettle}}{eq{$auth2}{open sesame}}}}
`;

function listens(port) {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1');
    socket.once('data', () => resolve(true)).once('error', () => resolve(false));
    socket.once('close', () => resolve(false)).setTimeout(1000, () => socket.destroy());
    socket.once('data', () => socket.end('QUIT\r\n'));
  });
}

class MailServer {
  static USER = 'fettle';
  static PASSWORD = 'open sesame';

  async start(scene) {
    if (!fs.existsSync(EXIM)) throw new Error(`${EXIM} is missing: run ./dev deps`);
    const folder = path.join(scene.folder, 'mail-server');
    const uid = process.getuid() || NOBODY;
    this.port = await freePort();
    this.tlsPort = await freePort();
    this.ca = path.join(folder, 'cert.pem');
    this.mails = path.join(folder, 'mails');
    for (const one of ['spool', 'mails']) fs.mkdirSync(path.join(folder, one), { recursive: true });
    fs.copyFileSync(EXIM, path.join(folder, 'exim4'));
    const config = scene.write('mail-server/exim.conf', configText(folder, this.port, this.tlsPort));
    const users = scene.write('mail-server/passwd', `root:x:0:0::/:\n${USER}:x:${uid}:${uid}::/:\n`);
    const groups = scene.write('mail-server/group', `root:x:0:\n${USER}:x:${uid}:\n`);
    await runToEnd('openssl', [
      ...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=mail.test'.split(' '),
      ...['-addext', 'subjectAltName=IP:127.0.0.1', '-out', this.ca, '-keyout', path.join(folder, 'key.pem')],
    ]);
    if (process.getuid() === 0) {
      fs.chmodSync(scene.folder, 0o711);
      for (const one of ['', 'spool', 'mails', 'key.pem']) fs.chownSync(path.join(folder, one), uid, uid);
    }
    const exim = scene.processes.start('exim', 'env', [
      'LD_PRELOAD=libnss_wrapper.so',
      `NSS_WRAPPER_PASSWD=${users}`,
      `NSS_WRAPPER_GROUP=${groups}`,
      ...[path.join(folder, 'exim4'), '-C', config, '-bdf'],
    ]);
    // With its children: one that logs after the end would make the test's folder again.
    scene.atEnd(() => {
      exim.asked = true;
      if (!exim.ended) process.kill(-exim.pid, 'SIGKILL');
    });
    const end = performance.now() + READY_MS;
    while (!(await listens(this.port))) {
      if (scene.bus.failure) throw scene.bus.failure;
      if (performance.now() > end) throw new Error('the mail server does not answer');
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** All that has come: `{headers, text}`, the headers by their names in lower case. */
  received() {
    const files = fs.readdirSync(this.mails).filter((name) => name.startsWith('q'));
    return files.map((name) => parsed(fs.readFileSync(path.join(this.mails, name), 'utf8')));
  }
}

/** As a reader's program would show it. */
function parsed(mail) {
  const end = mail.indexOf('\n\n');
  const headers = {};
  for (const line of mail.slice(0, end).replace(/\n[ \t]+/g, ' ').split('\n')) {
    const colon = line.indexOf(': ');
    headers[line.slice(0, colon).toLowerCase()] = line.slice(colon + 2);
  }
  const decoded = (_, coded) => Buffer.from(coded, 'base64').toString();
  const pieces = headers.subject.replace(/\?= =\?/g, '?==?');
  headers.subject = pieces.replace(/=\?UTF-8\?B\?([^?]*)\?=/g, decoded);
  return { headers, text: Buffer.from(mail.slice(end), 'base64').toString() };
}

module.exports = { MailServer };
