#include "messages/security/pem_files.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <string_view>
#include <utility>

#include "core/base/text/utf8.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::security {

namespace {

constexpr off_t file_bytes_max = 1 << 20;

bool is_read_only(int descriptor) {
  struct statvfs volume{};
  return ::fstatvfs(descriptor, &volume) == 0 && (volume.f_flag & ST_RDONLY) != 0;
}

// Checks the open file, since its name may change.
std::string why_open_to_others(const std::string& path, int descriptor, const struct stat& file) {
  const auto mode = file.st_mode & 0777;
  const bool is_own = file.st_uid == ::geteuid();
  if (!is_own && file.st_uid != 0)
    return path + ": belongs to another user, who can read and change it; chown it to this program's user";
  // As in PostgreSQL: if root owns the file, the program's group may read it, as with secrets of Kubernetes.
  const auto allowed = file.st_uid == 0 ? 0740u : 0700u;
  if ((mode & ~allowed) == 0) return "";
  // This program cannot change root's files or a read-only mount.
  if (!is_own || is_read_only(descriptor))
    return path +
           ": other users can read this key; allow only root and this program's group to read it (mode 0440; for a volume of " +
           "Kubernetes defaultMode: 0440, with the pod's fsGroup)";
  return path + ": other users can read this key; chmod 600 " + path;
}

// Makes a file saved by an editor readable for OpenSSL, which silently skips a certificate after a byte-order mark, even in the
// middle of joined files.
secret_bytes pem_of(secret_bytes file) {
  for (auto at = file.view().find(utf8_mark); at != std::string_view::npos; at = file.view().find(utf8_mark, at))
    std::fill_n(file.data() + at, utf8_mark.size(), '\n');
  return file;
}

result<secret_bytes> read_file(const std::string& path, bool is_secret) {
  const auto unreadable = [&] {
    const bool is_denied = errno == EACCES;
    return wrong(path + ": can't be read: " + std::strerror(errno) +
                 (is_denied ? "; allow this program's user or group to read it (in Kubernetes by the pod's fsGroup)"
                            : "; a folder for --certs has ca.crt, tls.crt and tls.key, as created by kahuna-cli certs"));
  };
  const owned_descriptor descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (descriptor < 0) return unreadable();
  struct stat file{};
  if (::fstat(descriptor, &file) != 0) return unreadable();
  if (!S_ISREG(file.st_mode) || file.st_size > file_bytes_max)
    return wrong(path + ": is not a certificate file; create one with kahuna-cli certs");
  if (is_secret)
    if (auto why = why_open_to_others(path, descriptor, file); !why.empty()) return wrong(std::move(why));
  secret_bytes bytes(static_cast<std::size_t>(file.st_size));
  for (std::size_t taken = 0; taken < bytes.size();) {
    const auto count = ::read(descriptor, bytes.data() + taken, bytes.size() - taken);
    if (count < 0) return unreadable();
    if (count == 0) return wrong(path + ": is being written; try again");
    taken += static_cast<std::size_t>(count);
  }
  if (!is_utf8_text(bytes.view())) return wrong(path + not_utf8_text + ", in PEM format");
  return pem_of(std::move(bytes));
}

bio_handle reader_of(const secret_bytes& bytes) {
  return bio_handle(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

// Keeps OpenSSL from asking for a password at the terminal.
int no_password(char*, int, int, void*) { return 0; }

}  // namespace

result<certificates_handle> read_certificates(const std::string& path) {
  const auto bytes = read_file(path, false);
  if (!bytes) return bytes.error();
  const auto in = reader_of(*bytes);
  certificates_handle found(sk_X509_new_null());
  while (auto* next = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) sk_X509_push(found.get(), next);
  // OpenSSL reports the end of the file as a missing start line.
  const bool is_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  if (!is_end || sk_X509_num(found.get()) == 0)
    return wrong(path + ": has no certificates in PEM format; create them with kahuna-cli certs");
  return found;
}

result<key_handle> read_key(const std::string& path) {
  const auto bytes = read_file(path, true);
  if (!bytes) return bytes.error();
  const auto in = reader_of(*bytes);
  key_handle key(PEM_read_bio_PrivateKey(in.get(), nullptr, no_password, nullptr));
  ERR_clear_error();
  if (key == nullptr)
    return wrong(
        path + ": has no private key in PEM format, or one with a password; to remove the password: openssl pkey -in " + path);
  return key;
}

std::chrono::system_clock::time_point time_of(const ASN1_TIME* time) {
  std::tm broken{};
  if (ASN1_TIME_to_tm(time, &broken) != 1) return {};
  return std::chrono::system_clock::from_time_t(::timegm(&broken));
}

std::string serial_of(const X509& certificate) {
  const std::unique_ptr<BIGNUM, freed_by<BN_free>> number(ASN1_INTEGER_to_BN(X509_get0_serialNumber(&certificate), nullptr));
  char* digits = number != nullptr ? BN_bn2hex(number.get()) : nullptr;
  std::string serial(digits != nullptr ? digits : "");
  OPENSSL_free(digits);
  return serial;
}

}  // namespace kahuna::security
