FROM node:26-bookworm-slim AS build
WORKDIR /app
COPY package*.json pnpm-*.yaml ./
COPY vendor vendor
# "npm ci" would reject a lock file that lacks the optional binaries of other platforms.
RUN if [ -f pnpm-lock.yaml ]; then npx -y pnpm@12 install --frozen-lockfile; else npm install; fi
COPY . .
# The release orders old and new code during a deploy. It defaults to the time of this build.
ARG SOURCE_DATE_EPOCH=0
RUN NEXT_TELEMETRY_DISABLED=1 READ_ONLY_ROOT=1 npm run build && rm -rf .next/cache
# .next/standalone has its own copy of the parts of Next.js that the server needs.
RUN cd node_modules && rm -rf next @next .pnpm/next@* .pnpm/@next+*

FROM node:26-bookworm-slim
# A new volume gets the owner of the directory on which it is mounted.
RUN install -d -o 1000 -g 1000 /var/lib/octopii /mnt/backups
# Next.js listens on HOSTNAME. tsx would keep its cache in /tmp, which is read-only.
ENV NODE_ENV=production HOSTNAME=0.0.0.0 PORT=3000 TSX_DISABLE_CACHE=1 \
  TSX_TSCONFIG_PATH=/app/tsconfig.json PATH=/app/node_modules/.bin:$PATH
WORKDIR /app
# The server needs only .next/standalone. The rest is for the octopii command and the scripts.
COPY --from=build --chown=1000:1000 /app .
# Commands such as "octopii backup today.backup" write to the working directory, and only the volume
# is writable. The server changes to its own directory.
WORKDIR /var/lib/octopii
USER 1000:1000
EXPOSE 3000/tcp 7001/tcp 7001/udp
CMD ["node", "/app/.next/standalone/server.js"]
