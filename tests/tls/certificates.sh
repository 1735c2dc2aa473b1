# certificates.sh -- makes authorities and certificates in the working directory. To be sourced.
# shellcheck shell=bash

make_authority() { # name
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100 \
        -addext keyUsage=critical,keyCertSign,cRLSign -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" 2>openssl.log
}

# NAME.crt and NAME.key, for localhost or other names.
make_certificate() { # name, authority, days that are left, names
    local period=(-days "$3")
    # Since version 3.4, OpenSSL needs dates for a certificate that has expired.
    if [ "$3" -lt 0 ] && [[ $(openssl x509 -help 2>&1) == *not_after* ]]; then
        period=(-not_before 20200101000000Z -not_after "$(date -ud "$3 days" +%Y%m%d%H%M%SZ)")
    fi
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
        -keyout "$1.key" -out "$1.csr" 2>>openssl.log &&
        openssl x509 -req -in "$1.csr" -CA "$2.crt" -CAkey "$2.key" -CAcreateserial "${period[@]}" \
            -extfile <(echo "subjectAltName=${4:-DNS:localhost,IP:127.0.0.1}") -out "$1.crt" 2>>openssl.log
}
