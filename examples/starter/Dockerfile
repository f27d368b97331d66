FROM node:26-bookworm-slim AS manifests
WORKDIR /app
COPY package*.json pnpm-*.yaml ./
COPY vendor vendor

# Node.js runs TypeScript without checking it, and only tsc finds a misspelled field in a migration.
FROM manifests AS checked
RUN if [ -f pnpm-lock.yaml ]; then npx -y pnpm@12 install --frozen-lockfile; else npm install; fi
COPY . .
RUN node_modules/.bin/tsc && rm -rf node_modules

FROM manifests AS build
# "npm ci" would reject a lock file that lacks the optional binaries of other platforms.
RUN if [ -f pnpm-lock.yaml ]; then npx -y pnpm@12 install --prod --frozen-lockfile; \
  else npm install --omit=dev; fi

FROM node:26-bookworm-slim
# A new volume gets the owner of the directory on which it is mounted.
RUN install -d -o 1000 -g 1000 /var/lib/octopii /mnt/backups
ENV NODE_ENV=production HTTP_HOST=0.0.0.0 PORT=3000 PATH=/app/node_modules/.bin:$PATH
WORKDIR /app
COPY --from=build /app/node_modules node_modules
COPY --from=checked --chown=1000:1000 /app .
# A store's release orders old and new code during a deploy. It defaults to the time of this build.
ARG SOURCE_DATE_EPOCH=0
RUN echo "SOURCE_DATE_EPOCH=$((SOURCE_DATE_EPOCH ? SOURCE_DATE_EPOCH : $(date +%s)))" > release.env
# Commands such as "octopii backup today.backup" write to the working directory, and only the volume
# is writable. The application itself runs in /app.
WORKDIR /var/lib/octopii
USER 1000:1000
EXPOSE 3000/tcp 7001/tcp 7001/udp
CMD ["env", "-C", "/app", "node", "--env-file=release.env", "src/server.ts"]
