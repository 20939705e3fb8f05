// Pictures go to the server as data URLs.

export function pictureInput() {
  return Object.assign(document.createElement("input"), {type: "file", accept: "image/jpeg,image/png,image/webp,image/tiff,image/bmp", multiple: true});
}

export function readPictures(input) {
  const read = (file) => new Promise((resolve, reject) => {
    const reader = Object.assign(new FileReader(), {onload: () => resolve(reader.result), onerror: () => reject(reader.error)});
    reader.readAsDataURL(file);
  });
  return Promise.all([...input.files].map(read));
}

export function thumbnail(url) {
  return Object.assign(new Image(), {src: url, alt: "your picture", className: "thumbnail"});
}
