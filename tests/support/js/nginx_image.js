// The files of an image of Debian's nginx, laid out as nginx's own image is.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { put } = require('./container_runtime.js');
const { NGINX } = require('./nginx.js');
const { runToEnd } = require('./processes.js');

const DOCKERFILE = `FROM scratch
COPY root /
EXPOSE 80
STOPSIGNAL SIGQUIT
CMD ["nginx", "-g", "daemon off;"]
`;
const TOOLS = ['/bin/sh', '/bin/cat', '/bin/ls'];

const NGINX_CONF = `user nginx;
worker_processes 2;
error_log /var/log/nginx/error.log notice;
pid /var/run/nginx.pid;
events {
    worker_connections 1024;
}
http {
    log_format main '$remote_addr [$time_local] "$request" $status $body_bytes_sent';
    access_log /var/log/nginx/access.log main;
    include /etc/nginx/conf.d/*.conf;
}
`;

async function addProgram(root, from, to) {
  const copy = (one, place) => fs.cpSync(one, path.join(root, place), { dereference: true });
  copy(from, to);
  for (const library of (await runToEnd('ldd', [from])).match(/\/\S+/g)) copy(library, library);
}

/** Fills the folder `context` for `docker build`. */
async function addNginxImage(context) {
  const root = path.join(context, 'root');
  put(context, 'Dockerfile', DOCKERFILE);
  await addProgram(root, NGINX, '/usr/sbin/nginx');
  for (const tool of TOOLS) await addProgram(root, tool, tool);
  put(root, 'etc/passwd', 'root:x:0:0::/root:/bin/sh\nnginx:x:101:101::/:/bin/false\n');
  put(root, 'etc/group', 'root:x:0:\nnginx:x:101:\n');
  put(root, 'etc/nginx/nginx.conf', NGINX_CONF);
  for (const folder of ['etc/nginx/conf.d', 'run', 'tmp', 'var/lib/nginx', 'var/log/nginx']) {
    fs.mkdirSync(path.join(root, folder), { recursive: true });
  }
  fs.symlinkSync('/run', path.join(root, 'var/run'));
  fs.symlinkSync('/dev/stdout', path.join(root, 'var/log/nginx/access.log'));
  fs.symlinkSync('/dev/stderr', path.join(root, 'var/log/nginx/error.log'));
}

module.exports = { addNginxImage };
